package kube

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model"
)

// maxReason is the maximum length in bytes of a text that shorten returns.
const maxReason = 200

// outOfMemory is the termination reason of a container that the kernel killed because it ran out of memory.
const outOfMemory = "OOMKilled"

// Trouble says why a unit does not run.
type Trouble struct {
	// Reason is one of the Reason constants of package model. Message is one line for people.
	Reason, Message string
	// Part says whether the problem is in a function or in the data grid; it is empty for the unit as a whole. Function
	// is the key of the affected function, if any.
	Part     model.ResourceKind
	Function string
	// NoTruncate means that the message ends with a command for the user, and so must not be shortened. Its length is
	// bounded anyway.
	NoTruncate bool
}

func troubled(reason, message string) Trouble { return Trouble{Reason: reason, Message: message} }

// blame stores found in t, unless t already holds a problem. function is the key of the affected function, or "" for
// the data grid. If named is true, the message is prefixed with the function's key, or with the word for the data grid.
func (t *Trouble) blame(found Trouble, function string, named bool) {
	if found.Message == "" || t.Message != "" {
		return
	}
	*t = found
	t.Part, t.Function = model.ResourceFunction, function
	if function == "" {
		t.Part = model.ResourceDataGrid
	}
	if named {
		t.Message = cmp.Or(function, string(t.Part)) + ": " + t.Message
	}
	if !t.NoTruncate {
		t.Message = shorten(oneLine(t.Message))
	}
}

// secretTrouble returns which Secret keeps a function's pods from starting, and how to create it.
func secretTrouble(pods []pod, namespace string) Trouble {
	for i := range pods {
		p, names := &pods[i], pods[i].Spec.secrets()
		for _, c := range p.Status.ContainerStatuses {
			if c.State.Waiting == nil || c.Name != "function" || p.Metadata.deleting() {
				continue
			}
			for _, name := range names.Variables {
				if missesSecret(c.State.Waiting.Message, name) {
					return Trouble{Reason: model.ReasonSecretMissing, NoTruncate: true, Message: model.SecretMissingMessage(name, namespace)}
				}
			}
			// Kubernetes skips a missing pull secret, and says so only in an event.
			if len(names.Pull) > 0 && strings.Contains(c.State.Waiting.Reason, "Image") {
				return Trouble{Reason: model.ReasonPullSecretSuspected, NoTruncate: true, Message: model.PullSecretMessage(
					shorten(c.trouble(p.image(c.Name)).Message), strings.Join(names.Pull, " or "), namespace, names.Pull[0])}
			}
		}
	}
	return Trouble{}
}

// explain finds out why a Deployment's pods cannot start.
func explain(d *deployment, pods []pod) Trouble {
	if failure := find(d.Status.Conditions, "ReplicaFailure"); failure.Status == "True" && failure.Message != "" {
		return troubled(model.ReasonPodsRefused, cmp.Or(forbiddenCause(failure.Message), failure.Message))
	}
	if d.Spec.Replicas == 0 {
		return troubled(model.ReasonScaledToZero, "it is scaled to 0 pods")
	}
	for i := range pods {
		if p := &pods[i]; !p.ready() && !p.Metadata.deleting() && p.trouble().Reason != "" {
			return p.trouble()
		}
	}
	if anyReady(pods) || len(pods) == 0 || find(d.Status.Conditions, "Progressing").Reason != "ProgressDeadlineExceeded" {
		return Trouble{}
	}
	t := troubled(model.ReasonNeverReady, "container runs, but does not become ready")
	if c := d.Spec.Template.Spec.function(); len(c.Ports) > 0 {
		t.Message += fmt.Sprintf(": does it listen on port %d?", c.Ports[0].ContainerPort)
	}
	return t
}

// trouble returns why a pod is not ready, if it cannot become ready by itself.
func (p *pod) trouble() Trouble {
	if scheduled := find(p.Status.Conditions, "PodScheduled"); scheduled.Status == "False" && scheduled.Reason == "Unschedulable" {
		eviction := model.SiteVitals{EvictedFor: cmp.Or(pressureIn(scheduled.Message), p.evictedFor)}
		return troubled(model.ReasonUnschedulable, cmp.Or(eviction.EvictionText(), "no node has room: "+firstSentence(scheduled.Message)))
	}
	if p.onLostMachine() {
		return troubled(model.ReasonMachineLost, p.machineReason())
	}
	if name, t := p.initTrouble(); t.Reason != "" {
		return troubled(t.Reason, "init container "+name+": "+t.Message)
	}
	for _, c := range p.Status.ContainerStatuses {
		if t := c.trouble(p.image(c.Name)); t.Reason != "" && c.Name != guardContainer {
			if advice := p.exceededMemory(); advice != "" {
				t.Message += "; " + advice
			}
			return t
		}
	}
	return Trouble{}
}

// initTrouble returns the init container that keeps a pod from starting, and why. An init container runs again after
// each power cut, so only its present state counts.
func (p *pod) initTrouble() (name string, _ Trouble) {
	for _, c := range p.Status.InitContainerStatuses {
		if c.State.Waiting == nil || c.State.Waiting.Reason != "CrashLoopBackOff" {
			c.LastState, c.RestartCount = containerState{}, 0
		}
		if t := c.trouble(p.image(c.Name)); t.Reason != "" {
			return c.Name, t
		}
	}
	return "", Trouble{}
}

func (p *pod) image(name string) string { return cmp.Or(p.Spec.named(name), &container{}).Image }

// trouble returns why a container is not running. It also checks the container's last state, because after a crash
// Kubernetes shows the container as terminated, then as waiting, then as running until the next crash.
func (c *containerStatus) trouble(image string) Trouble {
	ended := cmp.Or(c.State.Terminated, c.LastState.Terminated)
	waiting := c.State.Waiting
	switch {
	case waiting != nil && strings.Contains(waiting.Reason, "Image"):
		return troubled(model.ReasonImagePullFailed, fmt.Sprintf("image %s cannot be pulled%s", image, pullCause(waiting.Message)))
	case ended != nil && ended.Reason == outOfMemory:
		return troubled(model.ReasonOutOfMemory, "container ran out of memory"+times(c.RestartCount))
	case ended != nil && (ended.ExitCode != 0 || c.RestartCount > 0):
		return troubled(model.ReasonContainerFails, fmt.Sprintf("container crashed with exit code %d%s", ended.ExitCode, times(c.RestartCount)))
	case waiting != nil && strings.HasSuffix(waiting.Reason, "Error"):
		return troubled(model.ReasonContainerFails, "container cannot be created: "+waiting.Message)
	}
	return Trouble{}
}

func times(restarts int) string {
	if restarts < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", restarts)
}

// pullCause returns the last cause in an image pull message, which is a chain of causes. Only that end is stable: while
// the kubelet backs off between two attempts, it reports the same message with a longer prefix.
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
