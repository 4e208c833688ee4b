package objects

import (
	"errors"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// mistakesOf returns the mistakes in a node's refusal, or nil for any other error. A command joins them with others, so
// that it prints one override. Together they have all lines and all reasons, though not always in pairs.
func mistakesOf(err error) (mistakes []model.Mistake) {
	refusal, ok := errors.AsType[*model.Error](err)
	if !ok || refusal.Reason != model.ReasonMistake || len(refusal.Subjects) == 0 {
		return nil
	}
	lines := strings.Split(refusal.Message, "\n")
	for i, line := range lines[:len(lines)-1] { // the last one is the override
		kind, subject, _ := strings.Cut(refusal.Subjects[min(i, len(refusal.Subjects)-1)], ":")
		mistakes = append(mistakes, model.Mistake{Kind: kind, Subject: subject, Message: line})
	}
	return mistakes
}
