package simulation_test

import (
	"context"
	"slices"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func moveCalls(n roundNames) []roundCall {
	return []roundCall{
		moveTaskCall(n.dead, "").variant("to the source"),
		moveTaskCall(n.dead, n.parking).variant("to parking"),
		{name: "CancelMessageMoveTask", send: (*round).cancelMoveTask},
	}
}

// moveTaskCall returns a call that starts a move task. Without a destination, messages return to their sources.
func moveTaskCall(source, destination string) roundCall {
	params := object{"SourceArn": teststack.QueueARNPrefix + source}
	if destination != "" {
		params["DestinationArn"] = teststack.QueueARNPrefix + destination
	}
	return sqsCall("StartMessageMoveTask", params).withEffect(func(r *round) { r.allowMove(r.debtsIn(r.queues[source]), destination) })
}

// cancelMoveTask starts a slow task, and cancels it if it has enough messages to be still running.
func (r *round) cancelMoveTask() error {
	task, err := r.request("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + r.dead, "MaxNumberOfMessagesPerSecond": 1})
	if err != nil {
		return err
	}
	r.allowMove(r.debtsIn(r.queues[r.dead]), "")

	testcheck.Sleep(1500 * time.Millisecond)
	if r.Catalog.Tasks(r.dead)[0].Status.Active() {
		_, err = r.request("CancelMessageMoveTask", object{"TaskHandle": task["TaskHandle"]})
	}
	return err
}

// roundSelection is a query of an operator, and what it must select.
type roundSelection struct {
	query   admin.MessageQuery
	selects func(*debt) bool
}

func operatorCalls(n roundNames) []roundCall {
	all := roundSelection{selects: func(*debt) bool { return true }}
	group := roundSelection{admin.MessageQuery{Group: roundGroup(0)}, func(d *debt) bool { return d.group == roundGroup(0) }}
	kind := roundSelection{
		admin.MessageQuery{Selection: admin.Selection{Attributes: "kind=" + simKinds[1]}},
		func(d *debt) bool { return !d.wrapped && d.kind == simKinds[1] },
	}

	return []roundCall{
		editCall(operator.Delete, n.jobs, "", all).variant("in jobs"),
		editCall(operator.Delete, n.jobs, "", group).variant("in jobs by group"),
		editCall(operator.Delete, n.jobs, "", kind).variant("in jobs by attribute"),
		editCall(operator.Delete, n.dead, "", group).variant("in dead"),
		editCall(operator.Delete, n.sibling, "", kind).variant("in sibling").needing(shared),
		editCall(operator.Release, n.jobs, "", all).variant("in jobs"),
		editCall(operator.Release, n.jobs, "", group).variant("in jobs by group"),
		editCall(operator.Redrive, n.jobs, n.dead, all).variant("from jobs to dead"),
		editCall(operator.Redrive, n.jobs, n.parking, all).variant("from jobs to parking"),
		editCall(operator.Redrive, n.jobs, n.parking, group).variant("from jobs by group"),
		editCall(operator.Redrive, n.sibling, n.rejected, all).variant("from sibling").needing(shared),
		editCall(operator.Redrive, n.dead, "", all).variant("from dead to the source"),
		editCall(operator.Redrive, n.dead, n.parking, all).variant("from dead to parking"),

		replayCall(n.jobs, n.jobs, all).variant("of jobs"),
		replayCall(n.jobs, n.parking, group).variant("of a group to parking"),
		deferred("replay of a period", func(r *round) roundCall {
			query := admin.MessageQuery{Selection: admin.Selection{Since: r.created.UnixMilli()}}
			return replayCall(n.jobs, n.jobs, roundSelection{query, func(d *debt) bool { return d.sent.After(r.created) }})
		}),
		replayCall(n.sibling, n.sibling, all).variant("of sibling").needing(shared),
	}
}

// editCall returns a call that deletes, releases or redrives the selected messages, in pages of a few.
func editCall(action, queue, to string, s roundSelection) roundCall {
	return roundCall{name: "messages " + action, send: func(r *round) error {
		ctx, cancel := context.WithTimeout(r.T.Context(), roundTimeout)
		defer cancel()

		edit := admin.Edit{MessageQuery: s.query, Action: action, To: to, All: s.query == admin.MessageQuery{}}
		edit.Limit = 4
		noteEdit := r.prepareEdit(action, r.queues[queue], to, s)
		for {
			result, err := r.Server.Overview().EditMessages(ctx, queue, edit)
			r.events.Notef("%s: %+v", action, result)
			if err != nil || result.NextPageToken == "" {
				noteEdit(err == nil, result != nil || edit.PageToken != "")
				return err
			}
			edit.PageToken = result.NextPageToken
			edit.SkippedGroups = result.SkippedGroups
		}
	}}
}

// prepareEdit returns the function that records an edit which begins now. Only a release applies to messages in flight.
func (r *round) prepareEdit(action string, q *roundQueue, to string, s roundSelection) func(complete, begun bool) {
	selected := slices.DeleteFunc(r.debtsIn(q), func(d *debt) bool {
		return !s.selects(d) || (action != operator.Release && d.inFlight(q))
	})
	if action == operator.Redrive {
		r.allowMove(selected, to)
	}

	return func(complete, begun bool) {
		for _, d := range selected {
			switch {
			case action == operator.Release:
				d.hiddenUntil = time.Time{}
				d.due = time.Time{}
			case action == operator.Delete && complete:
				r.end(d, q)
			case action == operator.Delete && begun:
				d.optional = true
			}
			d.edited = d.edited || action != operator.Release
		}
	}
}

// replayCall returns a call that previews a replay, and starts it with that plan, as the command does.
func replayCall(queue, to string, s roundSelection) roundCall {
	send := func(r *round) error {
		ctx, cancel := context.WithTimeout(r.T.Context(), roundTimeout)
		defer cancel()

		request := admin.ReplayRequest{MessageQuery: s.query, To: to, All: s.query == admin.MessageQuery{}}
		for more := true; more; more = request.PageToken != "" {
			preview, err := r.Server.Overview().PreviewReplay(ctx, queue, request)
			if err != nil {
				return err
			}
			request.Plan = preview.Plan
			request.PageToken = preview.NextPageToken
		}
		_, err := r.Server.Overview().StartReplay(ctx, queue, request)
		return err
	}
	return roundCall{name: "replay", send: send, effect: func(r *round) { r.noteReplay(r.queues[queue], r.queues[to], s.selects) }}
}
