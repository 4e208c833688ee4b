package sim

import (
	"errors"
	"path"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// A simulator with a Config.Platform behaves like the real platform; see package platform. Its CRM speaks only gRPC,
// and ignores the leader's Raft term in calls. On the HTTP port, the simulator serves the cluster's Kubernetes API
// instead.
type (
	// Platform models the real Object-as-a-Service platform. It holds the state that its simulated clusters share.
	Platform = platform.Platform
	// PlatformConfig describes a Platform.
	PlatformConfig = platform.Config
	// PlatformDelays says how long the steps of a simulated Platform take, such as the start of a pod.
	PlatformDelays = platform.Delays
	// Gateway is how clients reach the objects of a cluster.
	Gateway = platform.Gateway
	// VolumeFault is a fault of the volumes in a cluster.
	VolumeFault = platform.VolumeFault
	// Losses counts the objects and writes of a class that the simulated platform has lost.
	Losses = platform.Losses
)

// NewPlatform returns a platform without clusters. It panics if cfg is invalid.
func NewPlatform(cfg PlatformConfig) *Platform { return platform.New(cfg) }

// Gateway returns the cluster's gateway. It panics if the simulator has no platform.
func (s *Sim) Gateway() Gateway {
	if s.platform == nil {
		panic("sim: a gateway needs a platform")
	}
	return s.platform.Gateway()
}

// ImageFault makes the containers of the images that match a pattern (see path.Match) fail or start slowly.
type ImageFault struct {
	Image string `json:"image"`
	// WaitingReason is why the containers do not start: ImagePullBackOff, CrashLoopBackOff, Unschedulable (no node has
	// room), FailedCreate (a quota), or another Kubernetes reason. Message is the accompanying message.
	WaitingReason string `json:"waiting,omitempty"`
	Message       string `json:"message,omitempty"`
	// BootTime is the time from the start of a container until it answers. It is in simulated time, which
	// PlatformConfig.SecondLength scales.
	BootTime Duration `json:"boot,omitempty"`
	// Private means that the images can only be pulled with a pull secret that exists.
	Private bool `json:"private,omitempty"`
}

func (s *Sim) image(name string) platform.Image {
	for _, f := range s.faults.get().Images {
		if matches(f.Image, name) {
			return platform.Image{WaitingReason: f.WaitingReason, Message: f.Message, BootTime: time.Duration(f.BootTime), Private: f.Private}
		}
	}
	return platform.Image{}
}

func (s *Sim) missing(secret string) bool {
	return slices.Contains(s.faults.get().MissingSecrets, secret)
}

func (f ImageFault) validate() error {
	if f.BootTime < 0 {
		return errors.New("boot must not be negative")
	}
	_, err := path.Match(f.Image, "")
	return err
}

// platformUnits are the units of a simulator with a platform.
func (s *Sim) platformUnits() []Unit {
	units := []Unit{}
	for _, u := range s.platform.Units() {
		units = append(units, Unit{Unit: u.Unit, AcceptedAt: u.Accepted})
	}
	return units
}

// platformDeploy deploys a unit to the platform, regardless of capacity.
func (s *Sim) platformDeploy(unit model.DeploymentUnit) (Effect, error) {
	created, err := s.platform.Deploy(unit)
	switch {
	case err != nil:
		return EffectRefused, platformRefusal(err)
	case created:
		return EffectCreated, nil
	}
	return EffectUnchanged, nil
}

// DeleteObject deletes an object in the cluster's Kubernetes behind the control plane's back, as a
// kubectl user would. kind is deployments, pods or classruntimes.
func (s *Sim) DeleteObject(kind, name string) error {
	_, err := s.platform.HandleAPIRequest(platform.Request{Verb: "delete", Kind: kind, Name: name, GracePeriodSeconds: -1})
	return err
}

// CrashGrid restarts the container of a unit's data grid.
func (s *Sim) CrashGrid(id string) error { return s.platform.CrashGrid(id) }

// EvictGrid evicts the pod of a unit's data grid, which stays in phase Failed.
func (s *Sim) EvictGrid(id string) error { return s.platform.EvictGrid(id) }

// ReplaceDisk empties all volumes, and restarts their data grids.
func (s *Sim) ReplaceDisk() { s.platform.MountDisk(nil) }

// CopyDisk stops the data grids that run on volumes, copies the volumes' files, and starts the data grids again. It
// returns the copy.
func (s *Sim) CopyDisk() platform.DiskImage { return s.platform.CopyDisk() }

// MountDisk replaces the contents of all volumes with a copy from CopyDisk, and restarts their data grids.
func (s *Sim) MountDisk(image platform.DiskImage) { s.platform.MountDisk(image) }

// RotateSecret gives a Secret new values, which only containers that start later see.
func (s *Sim) RotateSecret(name string) { s.platform.RotateSecret(name) }

// ReplicaSets describes the ReplicaSets of a Deployment, see platform.Cluster.ReplicaSets.
func (s *Sim) ReplicaSets(deployment string) []string { return s.platform.ReplicaSets(deployment) }
