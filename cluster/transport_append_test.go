package cluster

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/hashicorp/raft"
)

const testLeader, testLeaderAddr = "11111111111111111111111111111111", "127.0.0.1:1"

// entries are of one term, at indexes from to to.
func entries(term, from, to uint64) (out []*raft.Log) {
	for i := from; i <= to; i++ {
		out = append(out, &raft.Log{Index: i, Term: term, Type: raft.LogCommand})
	}
	return out
}

// codecError is an error as the library's codec makes it.
type codecError struct{ cause error }

func (e codecError) Error() string { return "msgpack decode error: " + e.cause.Error() }
func (e codecError) Cause() error  { return e.cause }

func TestBrokenConn(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{io.EOF, true},
		{&net.OpError{Op: "set", Err: net.ErrClosed}, true},
		{codecError{&net.OpError{Op: "set", Err: net.ErrClosed}}, true},
		{codecError{errors.New("no such type")}, false},
	} {
		if got := brokenConn(test.err); got != test.want {
			t.Errorf("%v: got %v, want %v", test.err, got, test.want)
		}
	}
}
