package model

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Code decides by reasons, and never by our own messages. This file is the only exception, because some stored data has
// nothing but a message: the cause of a revision, the message of an old unit record, and the result of a command. Those
// texts are a stored format, so never reword them.

// AdoptedMessage is the message of an adopted unit. It also identifies such units in records that were stored without
// the field Adoption.
const AdoptedMessage = "taken over from an earlier package manager"

// MayBeAdopted reports whether an encoded unit record contains AdoptedMessage. It saves decoding all other records.
func MayBeAdopted(record []byte) bool { return bytes.Contains(record, []byte(AdoptedMessage)) }

// HasAdoptedMessage reports whether the unit's message says that it was adopted.
func (u UnitStatus) HasAdoptedMessage() bool { return strings.Contains(u.Message, AdoptedMessage) }

const (
	notRegistered    = "cluster is not registered"
	returnCause      = "return to revision "
	createSecretHint = "; to create it, run "
)

// WithRegistration returns the unit with a LastError that says whether its cluster is registered. If the cluster is
// registered, any other error stays.
func (u UnitStatus) WithRegistration(isRegistered bool) UnitStatus {
	if !isRegistered {
		u.LastError = notRegistered
	} else if u.LastError == notRegistered {
		u.LastError = ""
	}
	return u
}

// unitMessages has the messages that old unit records store without their reasons.
var unitMessages = map[string]string{
	ReasonObjectsCarried:    "others have its objects",
	ReasonWaitingForCluster: "waiting for the cluster",
	ReasonRefused:           "refused",
	ReasonAwaitingFunctions: "its data grid begins when its functions are ready",
	ReasonHandedOver:        "its successor has taken over the volume",
	ReasonAwaitingAccess:    "its data grid waits for access to the cluster's Kubernetes",
	ReasonAwaitingCopies:    "it stays until the data grids in the other clusters have its objects",
}

// UnitMessage returns the message of a unit's reason if that message never varies, and "" otherwise.
func UnitMessage(reason string) string { return unitMessages[reason] }

// WithReason returns the unit with the Reason that its message implies, if it was stored without one.
func (u UnitStatus) WithReason() UnitStatus {
	if u.Reason != "" || u.Message == "" {
		return u
	}
	for reason, message := range unitMessages {
		if u.Message == message {
			u.Reason = reason
			return u
		}
	}
	u.Reason = secretReason(u.Message)
	return u
}

// ResultError returns the error for a command that the state machine has rejected. Results are stored for retries and
// are part of the digest, so they can't gain a field for the reason. It is derived from the message here instead.
func ResultError(code Code, message string, problems []Problem) *Error {
	e := &Error{Code: code, Message: message, Problems: problems}
	kind, rest, _ := strings.Cut(message, " ")
	if quoted, err := strconv.QuotedPrefix(rest); err == nil {
		name, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		e.Document = kind + "/" + name
	}
	isAbout := func(field string) bool { return len(problems) == 1 && problems[0].Path == field }
	switch {
	case code == CodeConflict && isAbout("version"):
		e.Reason = ReasonVersionExists
	case code == CodeForbidden && isAbout("protected"):
		e.Reason = ReasonProtected
	case code == CodeConflict && isAbout("protected"):
		e.Reason = ReasonUnprotectedUnits
	case code == CodeNotFound && kind == "cluster" && e.Document != "":
		e.Reason = ReasonNoSuchCluster
	case code == CodeConflict && strings.HasSuffix(message, "or cascade"):
		e.Reason = ReasonHasDeployments
	}
	return e
}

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

// SecretMissingMessage returns the message of a unit with ReasonSecretMissing.
func SecretMissingMessage(name, namespace string) string {
	return fmt.Sprintf("the Secret %[1]s does not exist"+createSecretHint+"kubectl -n %[2]s create secret generic %[1]s --from-literal=KEY=VALUE", name, namespace)
}

// PullSecretMessage returns the message of a unit with ReasonPullSecretSuspected. suspects lists the unit's pull secrets,
// and name is the one for which the message has a command.
func PullSecretMessage(failure, suspects, namespace, name string) string {
	return fmt.Sprintf("%s; check the Secret %s"+createSecretHint+"kubectl -n %s create secret docker-registry %s --docker-server=HOST --docker-username=USER --docker-password=PASSWORD",
		failure, suspects, namespace, name)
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
