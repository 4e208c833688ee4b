// Package testotlp is a trace collector for tests. It accepts OTLP over HTTP, like a real collector, and reports what
// it received. It can also hang, or refuse requests.
//
// Its server has its own goroutines, which stop when the test ends.
package testotlp

import (
	"compress/gzip"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	collect "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	trace "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a span that the collector received.
type Span struct {
	Name string
	// Node is the node that sent the span.
	Node string
	// Trace, ID and Parent are in hex. Parent is empty for the root span.
	Trace, ID, Parent string
	// Links are the ids of the traces that the span links to.
	Links []string
	// Attributes holds the span's attributes, as text.
	Attributes map[string]string
	Failed     bool
	Start, End time.Time
}

// Collector accepts traces at URL.
type Collector struct {
	URL string
	// FailureStatus is the HTTP status with which the collector refuses all requests. With 0, it accepts everything.
	FailureStatus atomic.Int32
	// Requests counts all requests, including the refused ones.
	Requests atomic.Int64

	mu    sync.Mutex // guards spans
	spans []Span
}

// New starts a collector.
func New(t testing.TB) *Collector {
	t.Helper()
	c := &Collector{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.Requests.Add(1)
		if status := int(c.FailureStatus.Load()); status != 0 {
			w.WriteHeader(status)
			return
		}
		if err := c.take(r); err != nil {
			t.Errorf("the collector got %v", err)
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(server.Close)
	c.URL = server.URL
	return c
}

// NewHanging starts a collector that never responds, and returns its URL.
func NewHanging(t testing.TB) string {
	t.Helper()
	end := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-end }))
	t.Cleanup(func() {
		close(end)
		server.Close()
	})
	return server.URL
}

func (c *Collector) take(r *http.Request) error {
	if r.Method != http.MethodPost || r.URL.Path != "/v1/traces" || r.Header.Get("Content-Type") != "application/x-protobuf" {
		return fmt.Errorf("%s %s of %s", r.Method, r.URL, r.Header.Get("Content-Type"))
	}
	body := io.Reader(r.Body)
	if r.Header.Get("Content-Encoding") == "gzip" {
		unpacked, err := gzip.NewReader(r.Body)
		if err != nil {
			return err
		}
		body = unpacked
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	var request collect.ExportTraceServiceRequest
	if err := proto.Unmarshal(data, &request); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, sender := range request.GetResourceSpans() {
		node := texts(sender.GetResource().GetAttributes())["service.instance.id"]
		for _, scope := range sender.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				c.spans = append(c.spans, read(node, span))
			}
		}
	}
	return nil
}

func read(node string, s *trace.Span) Span {
	span := Span{
		Name: s.GetName(), Node: node, Trace: hex.EncodeToString(s.GetTraceId()), ID: hex.EncodeToString(s.GetSpanId()),
		Parent: hex.EncodeToString(s.GetParentSpanId()), Attributes: texts(s.GetAttributes()),
		Failed: s.GetStatus().GetCode() == trace.Status_STATUS_CODE_ERROR,
		Start:  time.Unix(0, int64(s.GetStartTimeUnixNano())), End: time.Unix(0, int64(s.GetEndTimeUnixNano())),
	}
	if message := s.GetStatus().GetMessage(); message != "" {
		span.Attributes["status"] = message
	}
	for _, link := range s.GetLinks() {
		span.Links = append(span.Links, hex.EncodeToString(link.GetTraceId()))
	}
	return span
}

func texts(attributes []*common.KeyValue) map[string]string {
	found := map[string]string{}
	for _, a := range attributes {
		switch value := a.GetValue().GetValue().(type) {
		case *common.AnyValue_StringValue:
			found[a.GetKey()] = value.StringValue
		case *common.AnyValue_IntValue:
			found[a.GetKey()] = fmt.Sprint(value.IntValue)
		}
	}
	return found
}

// Spans returns all spans of a trace, or of all traces if trace is "".
func (c *Collector) Spans(trace string) []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.spans), func(s Span) bool { return trace != "" && s.Trace != trace })
}
