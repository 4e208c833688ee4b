package kube

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// maxReason bounds a reason, in bytes.
const maxReason = 200

// say takes a reason, unless there is one already. who is the part of the unit
// that it is about, told when there are several.
func (s *State) say(reason, who string, tell bool) {
	if reason == "" || s.Reason != "" {
		return
	}
	if tell {
		reason = who + ": " + reason
	}
	s.Reason = shorten(oneLine(reason))
}

// explain finds out why a Deployment's pods cannot start.
func explain(d *deployment, pods []pod) string {
	if reason := refusal(d); reason != "" {
		return reason
	}
	if d.Spec.Replicas == 0 {
		return "it is scaled to 0 pods"
	}
	for i := range pods {
		if p := &pods[i]; !p.ready() && !p.Metadata.deleting() {
			if reason := p.trouble(); reason != "" {
				return reason
			}
		}
	}
	if anyReady(pods) || len(pods) == 0 || find(d.Status.Conditions, "Progressing").Reason != "ProgressDeadlineExceeded" {
		return ""
	}
	reason := "container runs, but does not become ready"
	if c := d.Spec.Template.Spec.function(); len(c.Ports) > 0 {
		reason += fmt.Sprintf(": does it listen on port %d?", c.Ports[0].ContainerPort)
	}
	return reason
}

// refusal tells why Kubernetes makes no pods: a quota, or a rule for pods.
func refusal(d *deployment) string {
	failure := find(d.Status.Conditions, "ReplicaFailure")
	if failure.Status != "True" {
		return ""
	}
	// pods "NAME" is forbidden: exceeded quota: …
	_, why, forbidden := strings.Cut(failure.Message, " is forbidden: ")
	if !forbidden {
		return failure.Message
	}
	return why
}

// trouble tells why a pod is not ready, if it cannot get there by itself.
func (p *pod) trouble() string {
	if scheduled := find(p.Status.Conditions, "PodScheduled"); scheduled.Status == "False" && scheduled.Reason == "Unschedulable" {
		// What follows is about making room by ending other pods.
		why, _, _ := strings.Cut(scheduled.Message, " preemption: ")
		return "no node has room: " + why
	}
	if p.onLostMachine() {
		return p.machineReason()
	}
	if p.Status.Phase == "Failed" {
		return strings.TrimSpace("pod failed: " + p.Status.Reason + " " + p.Status.Message)
	}
	for i := range p.Status.ContainerStatuses {
		if reason := p.Status.ContainerStatuses[i].trouble(p.image(p.Status.ContainerStatuses[i].Name)); reason != "" {
			return reason
		}
	}
	return ""
}

func (p *pod) image(name string) string {
	for i := range p.Spec.Containers {
		if p.Spec.Containers[i].Name == name {
			return p.Spec.Containers[i].Image
		}
	}
	return ""
}

// trouble tells why a container does not run. Right after a crash it is shown as
// terminated, then as waiting, then as running, until the next.
func (c *containerStatus) trouble(image string) string {
	ended := c.State.Terminated
	if ended == nil {
		ended = c.LastState.Terminated
	}
	waiting := c.State.Waiting
	switch {
	case waiting != nil && strings.Contains(waiting.Reason, "Image"):
		return fmt.Sprintf("image %s cannot be pulled%s", image, pullCause(waiting.Message))
	case ended != nil && ended.Reason == "OOMKilled":
		return "container ran out of memory" + times(c.RestartCount)
	case ended != nil && (ended.ExitCode != 0 || c.RestartCount > 0):
		return fmt.Sprintf("container crashed with exit code %d%s", ended.ExitCode, times(c.RestartCount))
	case waiting != nil && strings.HasSuffix(waiting.Reason, "Error"):
		return "container cannot be made: " + waiting.Message
	}
	return ""
}

func times(restarts int) string {
	if restarts < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", restarts)
}

// pullCause returns the end of the message about an image, which is a chain of
// causes. Between two tries the same comes with more in front of it.
func pullCause(message string) string {
	message = oneLine(message)
	at := strings.LastIndex(message, ": ")
	if at < 0 {
		return ""
	}
	return message[at:]
}

func shorten(text string) string {
	if len(text) <= maxReason {
		return text
	}
	end := maxReason - len("…")
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}
