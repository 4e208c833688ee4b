package dispatch

import "github.com/oprc/oprc-pm/model"

func unknownMessage(unknown []string) string { return "not registered: " + model.NameList(unknown) }

func awaitingText(unprobed []string) string {
	return "waiting for the first look at " + model.NameList(unprobed)
}
