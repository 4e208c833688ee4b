package status

import "github.com/oprc/oprc-pm/model"

func unknownMessage(unknown []string) string { return "not registered: " + model.NameList(unknown) }

// AwaitingProbesText returns the message for model.ReasonAwaitingProbes.
func AwaitingProbesText(unprobed []string) string {
	return "waiting for the first look at " + model.NameList(unprobed)
}
