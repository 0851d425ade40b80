package coordination

import (
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
)

type response = Ydb_Coordination.SessionResponse

// status is the outcome of a request. The codes are YDB's; the texts are not.
type status struct {
	code Ydb.StatusIds_StatusCode
	text string
}

func (s status) ok() bool { return s.code == Ydb.StatusIds_SUCCESS }

func (s status) issues() []*Ydb_Issue.IssueMessage {
	if s.ok() {
		return nil
	}
	return []*Ydb_Issue.IssueMessage{{Message: s.text}}
}

func success() status { return status{code: Ydb.StatusIds_SUCCESS} }

func badRequest(format string, args ...any) status {
	return status{Ydb.StatusIds_BAD_REQUEST, fmt.Sprintf(format, args...)}
}

func preconditionFailed(format string, args ...any) status {
	return status{Ydb.StatusIds_PRECONDITION_FAILED, fmt.Sprintf(format, args...)}
}

func errRestarting() status {
	return status{Ydb.StatusIds_UNAVAILABLE, "the coordination node is restarting"}
}

func errExpired() status { return status{Ydb.StatusIds_SESSION_EXPIRED, "the session has expired"} }

func errNoSemaphore() status { return status{Ydb.StatusIds_NOT_FOUND, "the semaphore does not exist"} }

func (n *Node) errFull() status {
	return preconditionFailed("sessions, semaphores and watches are limited to %d bytes of memory", n.budget.Max)
}

func failure(st status) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_Failure_{
		Failure: &Ydb_Coordination.SessionResponse_Failure{Status: st.code, Issues: st.issues()},
	}}
}

func started(id uint64) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_SessionStarted_{
		SessionStarted: &Ydb_Coordination.SessionResponse_SessionStarted{SessionId: id},
	}}
}

func stopped(id uint64) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_SessionStopped_{
		SessionStopped: &Ydb_Coordination.SessionResponse_SessionStopped{SessionId: id},
	}}
}

func pending(request uint64) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_AcquireSemaphorePending_{
		AcquireSemaphorePending: &Ydb_Coordination.SessionResponse_AcquireSemaphorePending{ReqId: request},
	}}
}

func acquired(request uint64, st status, got bool) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_AcquireSemaphoreResult_{
		AcquireSemaphoreResult: &Ydb_Coordination.SessionResponse_AcquireSemaphoreResult{ReqId: request, Status: st.code, Issues: st.issues(), Acquired: got},
	}}
}

func released(request uint64, held bool) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_ReleaseSemaphoreResult_{
		ReleaseSemaphoreResult: &Ydb_Coordination.SessionResponse_ReleaseSemaphoreResult{ReqId: request, Status: Ydb.StatusIds_SUCCESS, Released: held},
	}}
}

func described(request uint64, st status, d *Ydb_Coordination.SemaphoreDescription, watching bool) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_DescribeSemaphoreResult_{
		DescribeSemaphoreResult: &Ydb_Coordination.SessionResponse_DescribeSemaphoreResult{
			ReqId: request, Status: st.code, Issues: st.issues(), SemaphoreDescription: d, WatchAdded: watching,
		},
	}}
}

func changed(request uint64, data, owners bool) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_DescribeSemaphoreChanged_{
		DescribeSemaphoreChanged: &Ydb_Coordination.SessionResponse_DescribeSemaphoreChanged{ReqId: request, DataChanged: data, OwnersChanged: owners},
	}}
}

func created(request uint64, st status) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_CreateSemaphoreResult_{
		CreateSemaphoreResult: &Ydb_Coordination.SessionResponse_CreateSemaphoreResult{ReqId: request, Status: st.code, Issues: st.issues()},
	}}
}

func updated(request uint64, st status) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_UpdateSemaphoreResult_{
		UpdateSemaphoreResult: &Ydb_Coordination.SessionResponse_UpdateSemaphoreResult{ReqId: request, Status: st.code, Issues: st.issues()},
	}}
}

func deleted(request uint64, st status) *response {
	return &response{Response: &Ydb_Coordination.SessionResponse_DeleteSemaphoreResult_{
		DeleteSemaphoreResult: &Ydb_Coordination.SessionResponse_DeleteSemaphoreResult{ReqId: request, Status: st.code, Issues: st.issues()},
	}}
}
