package kube

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// maxReason bounds a reason, in bytes.
const maxReason = 200

// say records a reason, unless there already is one. who is the affected part of the unit; it is
// named if there are several parts.
func (s *State) say(reason, who string, tell bool) {
	if reason == "" || s.Message != "" {
		return
	}
	if tell {
		reason = who + ": " + reason
	}
	s.Message = shorten(oneLine(reason))
}

// sayRemedy is say for a reason that ends with a command. It is bounded by the lengths of names.
func (s *State) sayRemedy(reason, who string, tell bool) {
	if reason == "" || s.Message != "" {
		return
	}
	if tell {
		reason = who + ": " + reason
	}
	s.Message, s.Remedy = reason, true
}

// secretTrouble returns which Secret keeps a function's pods from starting, and how to create it.
func secretTrouble(pods []pod, namespace string) string {
	create := "kubectl -n " + namespace + " create secret"
	for i := range pods {
		p, names := &pods[i], pods[i].Spec.secrets()
		for _, c := range p.Status.ContainerStatuses {
			if c.State.Waiting == nil || c.Name != "function" || p.Metadata.deleting() {
				continue
			}
			for _, name := range names.Variables {
				if strings.Contains(c.State.Waiting.Message, fmt.Sprintf("secret %q not found", name)) {
					return fmt.Sprintf("the Secret %[1]s does not exist; to create it, run %[2]s generic %[1]s --from-literal=KEY=VALUE", name, create)
				}
			}
			// Kubernetes skips a missing pull secret, and says so only in an event.
			if len(names.Pull) > 0 && strings.Contains(c.State.Waiting.Reason, "Image") {
				return fmt.Sprintf("%s; check the Secret %s; to create it, run %s docker-registry %s --docker-server=HOST --docker-username=USER --docker-password=PASSWORD",
					shorten(c.trouble(p.image(c.Name))), strings.Join(names.Pull, " or "), create, names.Pull[0])
			}
		}
	}
	return ""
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

// refusal returns why Kubernetes creates no pods: a quota or a pod policy.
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

// trouble returns why a pod is not ready, if it cannot become ready by itself.
func (p *pod) trouble() string {
	if scheduled := find(p.Status.Conditions, "PodScheduled"); scheduled.Status == "False" && scheduled.Reason == "Unschedulable" {
		// The rest of the message is about preempting other pods.
		why, _, _ := strings.Cut(scheduled.Message, " preemption: ")
		return "no node has room: " + why
	}
	if p.onLostMachine() {
		return p.machineReason()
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

// trouble returns why a container is not running. After a crash it is shown as terminated, then as
// waiting, then as running until the next crash.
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
		return "container cannot be created: " + waiting.Message
	}
	return ""
}

func times(restarts int) string {
	if restarts < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", restarts)
}

// pullCause returns the last cause in an image pull message, which is a chain of causes. Between
// two attempts, the same message gets a longer prefix.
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
