package etcd

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// Fault: etcd 3.4 has restarted, and refuses the login because it carries a forgotten token. The etcd of these tests is
// newer, and ignores such a token.
// Expected: The client gets an empty token, so its next login carries none. A wrong password is still an error.
func TestALoginDropsAForgottenToken(t *testing.T) {
	t.Parallel()
	for refusal, isError := range map[error]bool{rpctypes.ErrGRPCInvalidAuthToken: false, rpctypes.ErrGRPCAuthFailed: true} {
		var answer pb.AuthenticateResponse
		err := new(logins).invoke(t.Context(), "", nil, &answer, nil,
			func(context.Context, string, any, any, *grpc.ClientConn, ...grpc.CallOption) error { return refusal })
		if (err != nil) != isError || answer.Token != "" {
			t.Errorf("after %q: got %v and the token %q", refusal, err, answer.Token)
		}
	}
}
