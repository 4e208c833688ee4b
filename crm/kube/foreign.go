package kube

import (
	"fmt"
	"regexp"
	"strings"
)

// Kubernetes and the data grid report some facts only in the text of a message. This file has all the code that parses
// such texts.

// forbiddenCause returns the cause in a message such as: pods "NAME" is forbidden: exceeded quota.
func forbiddenCause(message string) string {
	_, cause, _ := strings.Cut(message, " is forbidden: ")
	return cause
}

// deniesVerb reports whether a Forbidden error is due to a missing RBAC permission, and not to an admission policy.
func deniesVerb(message, verb string) bool { return strings.Contains(message, "cannot "+verb) }

// deniesResource reports whether a 404 is about the kind, and not about the object.
func deniesResource(message string) bool {
	return message == "the server could not find the requested resource"
}

// blamesPreStop reports whether an error message of the API server is about the preStop hook.
func blamesPreStop(message string) bool { return strings.Contains(message, "lifecycle.preStop") }

// missesSecret reports whether a waiting container's message says that the named Secret does not exist.
func missesSecret(message, name string) bool {
	return strings.Contains(message, fmt.Sprintf("secret %q not found", name))
}

// firstSentence returns the part of the scheduler's message that is about the pod. The rest lists the remedies that it has
// tried, such as "no new claims to deallocate, preemption: …".
func firstSentence(message string) string {
	return strings.TrimSpace(strings.SplitAfterN(message, ". ", 2)[0])
}

// scheduling parses the scheduler's message about an unscheduled pod. inUse means that another pod uses the pod's
// PersistentVolumeClaim. unbound means that the claim was not bound at the scheduler's last attempt. volume means that
// the message mentions a volume in any way.
func scheduling(message string) (inUse, unbound, volume bool) {
	lower := strings.ToLower(message)
	return strings.Contains(message, onePod), strings.Contains(lower, "persistentvolumeclaim") || strings.Contains(lower, "persistent volumes to bind"),
		strings.Contains(lower, "volume")
}

// lacksObject reports whether a gRPC NotFound error from a data grid's Get means that the object is missing. A missing
// shard has the same gRPC code.
func lacksObject(message string) bool { return message == "object not found" }

// shardFailure returns the cause if a line of a data grid's log says that a shard failed to open, and otherwise "". The
// cause follows the shard's settings, which are in braces.
func shardFailure(line string) string {
	_, rest, _ := strings.Cut(line, "Failed to sync shard")
	if at := strings.LastIndex(rest, "}: "); at >= 0 {
		return rest[at+len("}: "):]
	}
	return strings.TrimSpace(rest)
}

// blamesLock reports whether a cause from shardFailure says that another process has locked the shard's files.
func blamesLock(cause string) bool { return strings.Contains(cause, "Locked") }

// damage matches the errors with which fjall, the data grid's storage engine, rejects corrupt files. Code 22 comes from
// a seek to the trailer of a truncated file.
var damage = regexp.MustCompile(`JournalRecovery\(\w+\)|ChecksumMismatch|Unrecoverable|Decompress|Invalid(Trailer|Header|Tag)|Io\(Os \{ code: 22,[^}]*\}\)`)

// stopsAnyPod reports whether a pod fails for a cause that has nothing to do with its containers: a full disk, a webhook
// that is down, or a quota of pods.
var stopsAnyPod = regexp.MustCompile(`no space left on device|failed calling webhook|requested: (count/)?pods=`).MatchString

// blamesCPU reports whether a quota or a LimitRange refuses a pod for the processor time that it asks for.
var blamesCPU = regexp.MustCompile(`exceeded quota: .*(limits|requests)\.cpu=|(maximum|minimum) cpu usage|cpu max limit to request ratio`).MatchString

// blamesPressure reports whether the scheduler's message may mean that a pod is kept off a node by a disk or memory
// pressure taint. Newer Kubernetes releases no longer name the taint, so any untolerated taint counts. But if
// a node is only too small, the pod has got past that node's taints, and the taint is more likely one that keeps
// workloads off the machines of Kubernetes itself.
func blamesPressure(message string) bool {
	return strings.Contains(message, "-pressure") || strings.Contains(message, "untolerated taint(s)") && !strings.Contains(message, "Insufficient ")
}

// These match the messages of the scheduler and the kubelet about a node under disk or memory pressure.
var (
	diskPressure   = regexp.MustCompile(`disk-pressure|DiskPressure|low on resource: (ephemeral-storage|inodes)`)
	memoryPressure = regexp.MustCompile(`memory-pressure|MemoryPressure|low on resource: memory`)
)

// pressureIn returns "disk" or "memory" if a message is about that kind of node pressure, and otherwise "". These are
// the values of model.SiteVitals.EvictedFor.
func pressureIn(message string) string {
	switch {
	case diskPressure.MatchString(message):
		return "disk"
	case memoryPressure.MatchString(message):
		return "memory"
	}
	return ""
}
