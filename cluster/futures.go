package cluster

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// await waits for a Raft future. If down closes first, it returns raft.ErrRaftShutdown. On
// shutdown, Raft completes the futures that its main loop holds, but forgets those that are still
// queued or wait for the state machine. Waiting for one of those would block forever, even in a
// helper goroutine.
//
// The library's futures can be aborted through a channel, which the library sets only for some of
// them. It is an exported field of an unexported struct, so it requires reflection.
// TestAwaitEndsWithTheNode fails if a new release of the library moves it.
func await(future raft.Future, down chan struct{}) error {
	if v := reflect.ValueOf(future); v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct {
		if field := v.Elem().FieldByName("ShutdownCh"); field.IsValid() && field.CanSet() && field.Type() == reflect.TypeOf(down) {
			field.Set(reflect.ValueOf(down))
		}
	}
	return future.Error()
}
