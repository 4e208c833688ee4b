package sim

import (
	"errors"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// objectCall implements one method of a data grid's gRPC DataService. It decodes the request, and returns a function
// that executes it and returns the response messages. The caller runs that function only if the request was valid.
type objectCall func(shard platform.Shard, request fields) func() ([]message, error)

// objectCalls maps the DataService's method names to their implementations. In each request, protobuf field 1 is the
// collection and field 2 is the partition.
var objectCalls = map[string]objectCall{
	"Get": getObject, "Set": setObject, "Delete": deleteObject,
	"GetValue": getValue, "BatchSetValues": batchSetValues, "ListObjects": listObjects,
}

// emptyAnswer is the response to a write: one empty message.
var emptyAnswer = []message{nil}

// serveObjects executes a call that reads or writes objects. An error is a gRPC status or platform.ErrEnded.
func serveObjects(grid platform.Process, call objectCall, encoded []byte) ([]message, error) {
	var damaged error
	request := fields{encoded, &damaged}
	do := call(grid.Shard(request.one(1).text(), request.number(2)), request)
	if damaged != nil {
		return nil, damaged
	}
	answer, err := do()
	if refused, is := errors.AsType[*platform.Refusal](err); is {
		code := codes.Internal
		switch refused.Status {
		case http.StatusBadRequest:
			code = codes.InvalidArgument
		case http.StatusNotFound:
			code = codes.NotFound
		case http.StatusConflict:
			code = codes.Aborted
		}
		return nil, status.Error(code, refused.Message)
	}
	return answer, err
}

func getObject(shard platform.Shard, request fields) func() ([]message, error) {
	id := request.one(4).text()
	return func() ([]message, error) {
		id, contents, err := shard.Get(id)
		return []message{message{}.bytes(1, encodeObject(request.one(1).text(), request.number(2), id, contents))}, err
	}
}

func setObject(shard platform.Shard, request fields) func() ([]message, error) {
	id, object := request.one(5).text(), request.one(4)
	contents := object.contents()
	return func() ([]message, error) {
		if object.encoded == nil { // the data grid panics, which resets the stream
			return nil, status.Error(codes.Canceled, "stream terminated by RST_STREAM with error code: CANCEL")
		}
		return emptyAnswer, shard.Set(id, contents)
	}
}

func deleteObject(shard platform.Shard, request fields) func() ([]message, error) {
	id := request.one(4).text()
	return func() ([]message, error) { return emptyAnswer, shard.Delete(id) }
}

func getValue(shard platform.Shard, request fields) func() ([]message, error) {
	id, key := request.one(6).text(), request.one(5).text()
	return func() ([]message, error) {
		value, err := shard.GetValue(id, key)
		var m message
		if value.Found {
			m = m.bytes(1, encodeValue(value.Entry))
		}
		if value.Version != nil {
			m = m.optional(2, uint64(*value.Version))
		}
		return []message{m.text(3, value.Key)}, err
	}
}

func batchSetValues(shard platform.Shard, request fields) func() ([]message, error) {
	id, entries := request.one(4).text(), request.entries(5)
	var deleteKeys []string
	for _, key := range request.repeated(6) {
		deleteKeys = append(deleteKeys, key.text())
	}
	var expected *int
	if version, present := request.optional(7); present {
		expected = new(int(version))
	}
	return func() ([]message, error) { return emptyAnswer, shard.BatchSetValues(id, entries, deleteKeys, expected) }
}

func listObjects(shard platform.Shard, request fields) func() ([]message, error) {
	prefix, limit, cursor := request.one(3).text(), request.number(4), request.one(5).encoded
	return func() (answer []message, _ error) {
		page, next, err := shard.List(prefix, string(cursor), int(limit))
		for i, o := range page {
			m := message{}.text(1, o.ID).number(2, uint64(o.Version)).number(3, uint64(o.Entries))
			if i == len(page)-1 {
				m = m.text(4, next)
			}
			answer = append(answer, m)
		}
		return answer, err
	}
}

// gridStats serves the DataService's Stats method, which returns the object count of each shard.
func gridStats(grid platform.Process) ([]message, error) {
	shards, err := grid.Stats()
	var m message
	for _, s := range shards {
		m = m.bytes(1, message{}.text(1, s.Collection).number(2, uint64(s.Partition)).number(3, s.Shard).number(4, uint64(s.Count)))
	}
	return []message{m}, err
}
