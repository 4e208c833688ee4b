package sim

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// maxGatewayPage is the maximum number of objects that a gateway lists in one response.
const maxGatewayPage = 1000

// addGateway adds the routes of the platform's gateway for objects. They speak only JSON.
func addGateway(mux *http.ServeMux) {
	const objects = " /api/class/{class}/{partition}/objects"
	mux.Handle("GET"+objects, gatewayRoute(gatewayList))
	mux.Handle("GET"+objects+"/{id}", gatewayRoute(gatewayGet))
	mux.Handle("PUT"+objects+"/{id}", gatewayRoute(gatewayPut))
	mux.Handle("DELETE"+objects+"/{id}", gatewayRoute(gatewayDelete))
}

// gatewayRoute answers a request about a shard, or returns the error to answer with.
type gatewayRoute func(w http.ResponseWriter, r *http.Request, shard platform.Shard) error

// ServeHTTP implements http.Handler.
func (handle gatewayRoute) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	partition, err := strconv.ParseUint(r.PathValue("partition"), 10, 32)
	if err != nil {
		http.Error(w, "Invalid URL: Cannot parse `pid`", http.StatusBadRequest)
		return
	}
	simOf(r).download(r.Context())
	if err = handle(w, r, simOf(r).Gateway().Shard(r.PathValue("class"), uint32(partition))); err == nil {
		return
	}
	status, code := http.StatusBadGateway, "UNKNOWN"
	switch refused, is := errors.AsType[*platform.Refusal](err); {
	case !is:
	case refused.Status == http.StatusBadRequest:
		status, code = refused.Status, "INVALID_OBJECT_ID"
	case refused.Status == http.StatusNotFound:
		status, code = refused.Status, "NO_OBJECT"
	default:
		code = "ZENOH_RETRIEVE_ERR"
	}
	writeJSON(w, status, map[string]any{"error": map[string]string{"code": code, "message": err.Error()}})
}

func gatewayList(w http.ResponseWriter, r *http.Request, shard platform.Shard) error {
	type listed struct {
		ID      string `json:"object_id"`
		Version int    `json:"version"`
		Entries int    `json:"entry_count"`
	}
	query := r.URL.Query()
	cursor, err := base64.RawURLEncoding.DecodeString(query.Get("cursor"))
	if err != nil {
		return fmt.Errorf("invalid cursor encoding: %w", err)
	}
	limit, _ := strconv.ParseUint(query.Get("limit"), 10, 32) // 0 is the default
	// Like the real gateway, ignore the error of a listing, so that a failure looks like an empty partition.
	page, next, _ := shard.List(query.Get("prefix"), string(cursor), int(min(limit, maxGatewayPage)))
	objects := []listed{}
	for _, o := range page {
		objects = append(objects, listed(o))
	}
	body := map[string]any{"objects": objects}
	if next != "" {
		body["next_cursor"] = base64.RawURLEncoding.EncodeToString([]byte(next))
	}
	writeJSON(w, http.StatusOK, body)
	return nil
}

// gatewayObject is the JSON form of the platform's protobuf message for an object, ObjData.
type gatewayObject struct {
	Metadata map[string]any          `json:"metadata"`
	Event    *model.ObjectTriggers   `json:"event"`
	Entries  map[string]gatewayValue `json:"entries"`
}

type gatewayValue struct {
	Data []byte `json:"data"`
	Type uint32 `json:"type"`
}

func gatewayGet(w http.ResponseWriter, r *http.Request, shard platform.Shard) error {
	id, contents, err := shard.Get(r.PathValue("id"))
	o := gatewayObject{
		Metadata: map[string]any{"cls_id": r.PathValue("class"), "partition_id": shard.Partition(), "object_id": id},
		Entries:  map[string]gatewayValue{},
	}
	for _, e := range contents.Entries {
		o.Entries[e.Key] = gatewayValue{append([]byte{}, e.Data...), e.Type}
	}
	if contents.Triggers != nil {
		o.Event = fields{contents.Triggers, &err}.triggers()
	}
	if err == nil {
		writeJSON(w, http.StatusOK, o)
	}
	return err
}

func gatewayPut(w http.ResponseWriter, r *http.Request, shard platform.Shard) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxGridRequest))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		http.Error(w, "length limit exceeded", http.StatusRequestEntityTooLarge)
		return nil
	}
	var o gatewayObject
	if err := errors.Join(err, json.Unmarshal(body, &o)); err != nil {
		return err
	}
	var contents platform.Contents
	for key, value := range o.Entries {
		contents.Entries = append(contents.Entries, platform.Entry{Key: key, Data: value.Data, Type: value.Type})
	}
	if o.Event != nil {
		contents.Triggers = encodeTriggers(o.Event)
	}
	return shard.Set(r.PathValue("id"), contents)
}

func gatewayDelete(w http.ResponseWriter, r *http.Request, shard platform.Shard) error {
	err := shard.Delete(r.PathValue("id"))
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// serveGateway responds like the gateway until the stream closes or ctx is done.
func (s *Sim) serveGateway(ctx context.Context, stream net.Conn) {
	defer context.AfterFunc(ctx, func() { _ = stream.Close() })()
	routes := http.NewServeMux()
	addGateway(routes)
	for requests := bufio.NewReader(stream); ; {
		r, err := http.ReadRequest(requests)
		if err != nil {
			return
		}
		answer := &gatewayAnswer{response: http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}}}
		if s.platform.RouterRuns() {
			routes.ServeHTTP(answer, r.WithContext(ctx))
		} else {
			answer.WriteHeader(http.StatusBadGateway)
		}
		answer.response.ContentLength, answer.response.Body = int64(answer.body.Len()), io.NopCloser(&answer.body)
		if answer.response.Write(stream) != nil {
			return
		}
	}
}

// gatewayAnswer is an http.ResponseWriter that collects a response in memory. serveGateway needs it because it can't
// use an http.Server: the connection of a port-forward does not support deadlines.
type gatewayAnswer struct {
	response http.Response
	body     bytes.Buffer
}

// Header implements http.ResponseWriter.
func (a *gatewayAnswer) Header() http.Header { return a.response.Header }

// WriteHeader implements http.ResponseWriter.
func (a *gatewayAnswer) WriteHeader(status int) { a.response.StatusCode = status }

// Write implements http.ResponseWriter.
func (a *gatewayAnswer) Write(p []byte) (int, error) { return a.body.Write(p) }
