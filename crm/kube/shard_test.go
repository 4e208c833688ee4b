package kube

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

// The tests of internal/objects use OpenedShard with the simulator.

// Fault: a short answer holds many tiny entries, which take far more memory than the answer.
// Expected: they count as too large, and are not all decoded.
func TestTinyEntriesAreNotDecodedBeyondTheLimit(t *testing.T) {
	t.Parallel()
	stored := model.Object{Entries: map[string]model.ObjectValue{}}
	for i := range 100 {
		stored.Entries[strconv.Itoa(i)] = model.ObjectValue{}
	}
	answer := gridwire.AppendText(nil, 1, gridwire.EncodeObject(stored))
	if o, err := gridwire.ReadObject(answer, len(answer)); !errors.Is(err, gridwire.ErrTooManyEntries) || o.Size() <= len(answer) || o.Size() > 2*len(answer) {
		t.Errorf("got %v and size %d for a limit of %d", err, o.Size(), len(answer))
	}
	if o, err := gridwire.ReadObject(answer, stored.Size()); err != nil || len(o.Entries) != 100 {
		t.Errorf("got %d entries, %v", len(o.Entries), err)
	}
}

// Fault: a data grid closes a shard while a connection to it is open, as it does before it stops.
// Expected: the shard does not look empty.
func TestAClosedShardIsNotAnEmptyOne(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		return status.Error(codes.NotFound, "not found shard")
	}))
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodec(bytesCodec{})))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	shard := &OpenedShard{of: Shard{"shop.Cart", 2}, link: &link{ClientConn: conn}, listings: &listings{}}
	_, _, getting := shard.Get(t.Context(), "o", 1)
	_, _, listing := shard.List(t.Context(), "", nil, 1)
	for _, err := range []error{getting, listing} {
		if model.CodeOf(err) != model.CodeClusterUnavailable || !strings.Contains(err.Error(), "no longer serves partition 2 of shop.Cart") {
			t.Errorf("got %v, want a shard that is gone", err)
		}
	}
}
