package model

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Releases up to 0.8 have no reasons, and decide by the sentences in this file. Their records and servers are
// understood here. We go on writing these sentences, because a leader or a client of 0.8 may read them. Never
// reword them, and compare our own messages nowhere else.

// AdoptedMessage is the message of an adopted unit. It also identifies such units in records from
// releases that predate Adoption.
const AdoptedMessage = "taken over from an earlier package manager"

// Reasons that only name a Sentence: no record and no answer has them.
const (
	ReasonAdopted           = "Adopted"
	ReasonNotRegistered     = "NotRegistered"
	ReasonStillDeleting     = "StillDeleting"
	ReasonCannotConnect     = "CannotConnect"
	ReasonUnknownProtocol   = "UnknownProtocol"
	ReasonNoCompiler        = "NoCompiler"
	ReasonSecretsUnknown    = "SecretsUnknown"
	ReasonNothingToRun      = "NothingToRun"
	ReasonFunctionUndefined = "FunctionUndefined"
	ReasonSecretsDropped    = "SecretsDropped"
)

const (
	returnCause      = "return to revision "
	createSecretHint = "; to create it, run "
	noSuchPath       = "no such path: "
)

var sentences = map[string]string{
	ReasonObjectsCarried:      "others have its objects",
	ReasonWaitingForCluster:   "waiting for the cluster",
	ReasonRefused:             "refused",
	ReasonAwaitingFunctions:   "its data grid begins when its functions are ready",
	ReasonHandedOver:          "its successor has taken over the volume",
	ReasonAwaitingAccess:      "its data grid waits for access to the cluster's Kubernetes",
	ReasonAwaitingCopies:      "it stays until the data grids in the other clusters have its objects",
	ReasonNotRegistered:       "cluster is not registered",
	ReasonSecretMissing:       "the Secret %[1]s does not exist" + createSecretHint + "kubectl -n %[2]s create secret generic %[1]s --from-literal=KEY=VALUE",
	ReasonPullSecretSuspected: "%s; check the Secret %s" + createSecretHint + "kubectl -n %s create secret docker-registry %s --docker-server=HOST --docker-username=USER --docker-password=PASSWORD",
	ReasonSecretsNeedAccess:   "without access to Kubernetes, which secrets need",
	ReasonAdopted:             AdoptedMessage,
	ReasonCannotConnect:       "cannot connect",
	ReasonUnknownProtocol:     "is not spoken here",
	ReasonNoCompiler:          "no compiler",
	ReasonSecretsUnknown:      "secrets: unknown field",
	ReasonNothingToRun:        "nothing to run, since container_image or wasm_module_url is missing",
	ReasonFunctionUndefined:   " is not defined in package ",
	ReasonSecretsDropped: "replaces the package's function, so it runs without the secrets and pull_secrets named there; " +
		"repeat them here, or use env_overrides",
	ReasonStillDeleting:  "Deployment is being deleted %s",
	ReasonNoSuchPath:     noSuchPath + "%s",
	ReasonNoSuchCluster:  "cluster %q does not exist",
	ReasonHasDeployments: "%s has deployments (%s): delete them first, or cascade",
	ReasonNamedAsTarget:  "cluster %q is named in target_envs by %s: remove it from them first, or force the deletion",
}

// Sentence returns the words by which earlier releases know a reason, with args in their places. It returns ""
// if they know none.
func Sentence(reason string, args ...any) string { return fmt.Sprintf(sentences[reason], args...) }

// Quotes reports whether a message has the Sentence of a reason that takes no args.
func Quotes(message, reason string) bool {
	return sentences[reason] != "" && strings.Contains(message, sentences[reason])
}

// WithReason returns a unit with the Reason that a leader of an earlier release did not record, or dropped.
func (u UnitStatus) WithReason() UnitStatus {
	if u.Reason != "" || u.Message == "" {
		return u
	}
	for _, reason := range []string{
		ReasonObjectsCarried, ReasonWaitingForCluster, ReasonRefused, ReasonAwaitingFunctions, ReasonHandedOver, ReasonAwaitingAccess, ReasonAwaitingCopies,
	} {
		if u.Message == sentences[reason] {
			u.Reason = reason
			return u
		}
	}
	u.Reason = secretReason(u.Message)
	return u
}

// UnitReason returns the Reason of the first unit of a deployment that is wanted and does not run, or "".
func (d *Deployment) UnitReason() string {
	if d.Status != nil && d.Status.UnitReason != "" {
		return d.Status.UnitReason
	}
	return secretReason(d.Summary().Why)
}

// ReasonOf returns the reason of the first *Error in err's chain, or "". The state machine's results have no
// room for one, so its errors are known by their sentences, like those of earlier releases.
func ReasonOf(err error) string {
	e, is := errors.AsType[*Error](err)
	switch {
	case !is:
		return ""
	case e.Reason != "":
		return e.Reason
	case e.Code == CodeNotFound && strings.HasPrefix(e.Message, noSuchPath):
		return ReasonNoSuchPath
	case e.Code == CodeNotFound && strings.HasPrefix(e.Message, `cluster "`):
		return ReasonNoSuchCluster
	case e.Code == CodeConflict && strings.HasSuffix(e.Message, "or cascade"):
		return ReasonHasDeployments
	case strings.Contains(e.Message, " --cluster ") && strings.Contains(e.Message, "(the query parameter cluster)"):
		return ReasonChooseCluster
	}
	return ""
}

// UnknownPath returns the path that a server does not have, or "" if the message says something else.
func UnknownPath(message string) string {
	if path, unknown := strings.CutPrefix(message, noSuchPath); unknown {
		return path
	}
	return ""
}

// About returns the words with which the refusal of one document among several begins. The state machine's
// results have no other room for the document's name.
func About(kind, name string) string { return fmt.Sprintf("%s %q", kind, name) }

// IsAbout reports whether an error refuses that document.
func (e *Error) IsAbout(kind, name string) bool {
	return strings.HasPrefix(e.Message, About(kind, name))
}

// DocumentPath returns the start of a Problem's Path in a text with several documents. The first has index 1.
func DocumentPath(index int) string { return fmt.Sprintf("document %d", index) }

// ReturnCause returns the Cause of a revision that a rollback created.
func ReturnCause(revision uint64) string { return fmt.Sprintf("%s%d", returnCause, revision) }

// IsReturn reports whether a rollback, manual or automatic, created the revision.
func (r Revision) IsReturn() bool { return strings.HasPrefix(r.Cause, returnCause) }

// ReturnTarget returns the revision that the rollback restored which created this one, or 0.
func (r Revision) ReturnTarget() uint64 {
	text, isReturn := strings.CutPrefix(r.Cause, returnCause)
	target, err := strconv.ParseUint(text, 10, 64)
	if !isReturn || err != nil {
		return 0
	}
	return target
}

// secretCommand matches the command in a message about a missing Secret. Messages that quote several
// units separate them with semicolons.
var secretCommand = regexp.MustCompile(`kubectl [^;]*create secret [^;]*`)

// CutSecretCommand cuts a message around the first kubectl command that creates a Secret. Users
// paste that command, so it must not be shortened or wrapped. Without one, before is the message.
func CutSecretCommand(message string) (before, command, after string) {
	at := secretCommand.FindStringIndex(message)
	if at == nil {
		return message, "", ""
	}
	return message[:at[0]], message[at[0]:at[1]], message[at[1]:]
}

// WithoutSecretCommands removes those commands from a message, for places that print them separately.
func WithoutSecretCommands(message string) string {
	before, command, after := CutSecretCommand(message)
	if command == "" {
		return message
	}
	return strings.TrimSuffix(before, createSecretHint) + WithoutSecretCommands(after)
}

// LacksSecret reports whether a message blames a Secret, and says how to create it.
func LacksSecret(message string) bool { return secretCommand.MatchString(message) }

func secretReason(message string) string {
	switch _, command, _ := CutSecretCommand(message); {
	case command == "":
		return ""
	case strings.Contains(command, " create secret generic "):
		return ReasonSecretMissing
	}
	return ReasonPullSecretSuspected
}
