package status

import "github.com/oprc/oprc-pm/model"

func unknownMessage(unknown []string) string { return "not registered: " + model.NameList(unknown) }

// AwaitingText is the message of model.ReasonAwaitingProbes.
func AwaitingText(unprobed []string) string {
	return "waiting for the first look at " + model.NameList(unprobed)
}
