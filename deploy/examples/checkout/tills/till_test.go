package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Fault: The gateway answers a failure with 200. The shop loses a sale, counts it twice, or loses its receipt.
// Expected: The till repeats the call, and its audit fails unless the books are exact.
func TestTheAuditNoticesWrongBooks(t *testing.T) {
	t.Parallel()
	const none, one, sold = `{"sales":0}`, `{"sales":1,"cents":5}`, `{"id":"r","cents":5}`
	for want, answers := range map[string][]string{
		"<nil>":           {none, `{"error":"no module"}`, sold, one, `{"receipt":` + sold + `}`},
		"booked {Sales:0": {none, sold, none},
		"booked {Sales:2": {none, sold, `{"sales":2,"cents":10}`},
		"r is lost":       {none, sold, one, `{"receipt":null}`},
	} {
		var calls atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answers[calls.Add(1)-1]) }))
		t.Cleanup(server.Close)
		err := till{client: server.Client(), out: log.New(t.Output(), "", 0), gateway: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, day: time.Now().Format(dayLayout)}.work(t.Context(), 1)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
