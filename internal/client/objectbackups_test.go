package client

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestARequestIsRepeatedWhileAMergeRuns(t *testing.T) {
	var told []string
	c := &Client{cfg: Config{Progress: func(text string) { told = append(told, text) }}}
	refusals := []error{
		&Error{Status: http.StatusConflict, Code: model.CodeConflict, Reason: model.ReasonMergeRuns, Message: "5 files read"},
		&Error{Status: http.StatusConflict, Code: model.CodeConflict, Message: "a file is missing"},
	}
	sent := 0
	prefers, err := awaitMerge(c, Request{}, func(r Request) (string, error) {
		sent++
		return r.Header.Get("Prefer"), refusals[sent-1]
	})
	if prefers != "wait=10" || !errors.Is(err, refusals[1]) || !slices.Equal(told, []string{"5 files read"}) {
		t.Errorf("got %q and %v after the progress %q", prefers, err, told)
	}
}
