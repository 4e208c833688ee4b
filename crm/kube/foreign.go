package kube

import (
	"fmt"
	"regexp"
	"strings"
)

// Kubernetes and the data grid tell some facts only in the words of an answer. This file reads them.

// forbiddenCause returns the cause in a message such as: pods "NAME" is forbidden: exceeded quota.
func forbiddenCause(message string) string {
	_, cause, _ := strings.Cut(message, " is forbidden: ")
	return cause
}

// deniesVerb reports whether a refusal comes from a missing right, and not from a policy.
func deniesVerb(message, verb string) bool { return strings.Contains(message, "cannot "+verb) }

// deniesResource reports whether a 404 is about the kind, and not about the object.
func deniesResource(message string) bool {
	return message == "the server could not find the requested resource"
}

// blamesPreStop reports whether a server refuses the preStop hook.
func blamesPreStop(message string) bool { return strings.Contains(message, "lifecycle.preStop") }

// missesSecret reports whether a container waits for a Secret.
func missesSecret(message, name string) bool {
	return strings.Contains(message, fmt.Sprintf("secret %q not found", name))
}

// firstSentence returns the part of the scheduler's message that is about the pod. The rest lists the remedies that it has
// tried, such as "no new claims to deallocate, preemption: …".
func firstSentence(message string) string {
	return strings.TrimSpace(strings.SplitAfterN(message, ". ", 2)[0])
}

// scheduling says what the scheduler's message blames for a pod that has no machine. inUse: another pod has the
// claim. unbound: the claim was not bound at the last try. volume: either, or something else about a volume.
func scheduling(message string) (inUse, unbound, volume bool) {
	lower := strings.ToLower(message)
	return strings.Contains(message, onePod), strings.Contains(lower, "persistentvolumeclaim") || strings.Contains(lower, "persistent volumes to bind"),
		strings.Contains(lower, "volume")
}

// lacksObject reports whether a data grid's Get found no object. An absent shard has the same code.
func lacksObject(message string) bool { return message == "object not found" }

// shardFailure returns the cause in a line of a data grid's log that gives up on a shard, or "". The data grid prints
// the shard's settings first, in braces.
func shardFailure(line string) string {
	_, rest, _ := strings.Cut(line, "Failed to sync shard")
	if at := strings.LastIndex(rest, "}: "); at >= 0 {
		return rest[at+len("}: "):]
	}
	return strings.TrimSpace(rest)
}

// blamesLock reports whether such a cause is that another process has the files.
func blamesLock(cause string) bool { return strings.Contains(cause, "Locked") }

// damage matches the errors with which fjall refuses its files. Code 22 comes from a seek to the trailer of a file that was
// cut short.
var damage = regexp.MustCompile(`JournalRecovery\(\w+\)|ChecksumMismatch|Unrecoverable|Decompress|Invalid(Trailer|Header|Tag)|Io\(Os \{ code: 22,[^}]*\}\)`)

// stopsAnyPod reports whether a pod fails for a cause that has nothing to do with its containers: a full disk, a webhook
// that is down, or a quota of pods.
var stopsAnyPod = regexp.MustCompile(`no space left on device|failed calling webhook|requested: (count/)?pods=`).MatchString

// blamesCPU reports whether a quota or a LimitRange refuses a pod for the processor time that it asks for.
var blamesCPU = regexp.MustCompile(`exceeded quota: .*(limits|requests)\.cpu=|(maximum|minimum) cpu usage|cpu max limit to request ratio`).MatchString

// blamesPressure reports whether the scheduler may keep a pod off a machine that evicts pods. Newer releases no longer
// name the taint.
func blamesPressure(message string) bool {
	return strings.Contains(message, "-pressure") || strings.Contains(message, "untolerated taint(s)")
}

// These match what the scheduler and the kubelet say about a machine that evicts pods.
var (
	diskPressure   = regexp.MustCompile(`disk-pressure|DiskPressure|low on resource: (ephemeral-storage|inodes)`)
	memoryPressure = regexp.MustCompile(`memory-pressure|MemoryPressure|low on resource: memory`)
)

// pressureIn returns a value of model.SiteVitals.EvictedFor.
func pressureIn(message string) string {
	switch {
	case diskPressure.MatchString(message):
		return "disk"
	case memoryPressure.MatchString(message):
		return "memory"
	}
	return ""
}
