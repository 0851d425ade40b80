package topicd

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

func TestProfileLocksUser(t *testing.T) {
	testsize.Slow(t)
	const accepted, rejected = Ydb.StatusIds_SUCCESS, Ydb.StatusIds_UNAUTHORIZED
	for profile, afterFour := range map[Profile]Ydb.StatusIds_StatusCode{"": accepted, ProfileNewest: rejected} {
		virtual(t, Options{Profile: profile, User: "root", Password: "right"}, func(t *testing.T, ts *testServer) {
			try := func(n int, user, password string, want Ydb.StatusIds_StatusCode) {
				t.Helper()
				for range n {
					testcheck.Sleep(time.Second) // An address may fail one login a second.
					wantStatus(t, want)(ts.Login(t.Context(), &Ydb_Auth.LoginRequest{User: user, Password: password}))
				}
			}
			for range 2 { // a success resets the count, and other names do not count
				try(3, "root", "wrong", rejected)
				try(4, "other", "wrong", rejected)
				try(1, "root", "right", accepted)
			}
			try(4, "root", "wrong", rejected)
			testcheck.Sleep(59 * time.Minute)
			try(1, "root", "right", afterFour)
			testcheck.Sleep(time.Minute)
			try(1, "root", "right", accepted)
		})
	}
}

func TestProfileHidesLoginReasons(t *testing.T) {
	testsize.Slow(t)
	for profile, hidden := range map[Profile]bool{"": false, Profile253: false, ProfileNewest: true, ProfileMain: true, ProfileStrict: true} {
		virtual(t, Options{Profile: profile, User: "root", Password: "right"}, func(t *testing.T, ts *testServer) {
			// With a profile, the last login finds the user locked.
			for i, user := range []string{"other", "root", "root", "root", "root", "root"} {
				response, err := ts.Login(t.Context(), &Ydb_Auth.LoginRequest{User: user, Password: "wrong"})
				wantStatus(t, Ydb.StatusIds_UNAUTHORIZED)(response, err)

				if reasons := response.GetOperation().GetIssues(); (len(reasons) == 0) != hidden {
					t.Errorf("profile %q, login %d: the reasons are %v", profile, i, reasons)
				}
			}
		})
	}
}
