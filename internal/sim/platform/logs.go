package platform

import (
	"fmt"
	"slices"
	"time"
)

// keptLines is how many lines a container's log has at most.
const keptLines = 1000

// log adds a line to the log of a pod's container, with the time as the kubelet writes it.
func (c *Cluster) log(p *pod, format string, args ...any) {
	c.platform.number++ // see Changes
	line := c.platform.time.UTC().Format(time.RFC3339Nano) + " " + fmt.Sprintf(format, args...) + "\n"
	p.log = append(p.log[max(0, len(p.log)+1-keptLines):], line)
}

// crash records that a pod's container has exited.
func (c *Cluster) crash(p *pod, reason string) {
	c.log(p, "simulated container of %s ends: %s", p.image, reason)
	p.restarts++
	p.crashed, p.lastLog, p.log = reason, p.log, nil
}

// Log returns the log of a pod's current or previous container.
func (c *Cluster) Log(pod string, previous bool) ([]string, error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	switch p := c.pods[pod]; {
	case c.volumes() == NoClaimOrLogAccess:
		return nil, forbidden("get", "pods/log")
	case p == nil || p.ended:
		return nil, absent(pods, pod)
	case p.restarts > 0 && (previous || p.started.IsZero()):
		return slices.Clone(p.lastLog), nil
	case previous:
		return nil, badRequest("previous terminated container in pod %q not found", pod)
	case p.started.IsZero():
		return nil, badRequest("container in pod %q is waiting to start: %s", pod, p.waiting)
	default:
		return slices.Clone(p.log), nil
	}
}
