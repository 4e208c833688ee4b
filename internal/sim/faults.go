package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Faults describes how a simulator misbehaves. The zero value means no faults.
type Faults struct {
	// Calls limits the faults to calls with these names (see Call.Name). Empty means all calls. The fields Refuse and
	// Units apply regardless of Calls.
	Calls []string `json:"calls,omitempty"`
	// Refuse closes the ports and all connections until the fault is lifted. If the simulator has
	// no port of its own, its connections are cut.
	Refuse bool `json:"refuse,omitempty"`
	// Latency is added before a call takes effect.
	Latency Duration `json:"latency,omitempty"`
	// ErrorRate is the fraction of calls, 0 to 1, that fail with 503 and have no effect.
	ErrorRate float64 `json:"error_rate,omitempty"`
	// Status, if not 0, is the response to every call. The calls have no effect.
	Status int `json:"status,omitempty"`
	// StaleTerm rejects every call that carries a leader's Raft term, like a CRM that has seen a newer term but does
	// not say which.
	StaleTerm bool `json:"stale_term,omitempty"`
	// Unimplemented lists calls (see Call.Name) that the CRM does not implement.
	Unimplemented []string `json:"unimplemented,omitempty"`
	// Hang blocks calls before they take effect, until the caller disconnects or the fault is
	// lifted. HangReply blocks them after they take effect.
	Hang      bool `json:"hang,omitempty"`
	HangReply bool `json:"hang_reply,omitempty"`
	// DropReply cuts the connection after the call takes effect, instead of responding.
	DropReply bool `json:"drop_reply,omitempty"`
	// Garbage responds with nonsense after the call takes effect.
	Garbage bool `json:"garbage,omitempty"`
	// Condition, if not empty, is reported for every unit.
	Condition string `json:"condition,omitempty"`
	// Units are faults of individual units. The first match applies.
	Units []UnitFault `json:"units,omitempty"`
	// Images makes the containers of some images fail or start slowly. The first match applies. It needs
	// Config.Platform.
	Images []ImageFault `json:"images,omitempty"`
	// MissingSecrets names the Kubernetes Secrets that do not exist. All others exist. It needs Config.Platform.
	MissingSecrets []string `json:"missing_secrets,omitempty"`
	// Volumes makes the persistent volumes fail. It needs Config.Platform.
	Volumes VolumeFault `json:"volumes,omitempty"`
	// Watches makes the Kubernetes watches fail. It needs Config.Platform.
	Watches WatchFault `json:"watches,omitempty"`
	// SlowStats makes the data grids never finish counting their objects, as on a large volume. It needs
	// Config.Platform.
	SlowStats bool `json:"slow_stats,omitempty"`
	// UnknownFiles makes the guards (the sidecars in the data grids' pods) unable to read the files of their data
	// grids, as if the format were unknown. It needs Config.Platform.
	UnknownFiles bool `json:"unknown_files,omitempty"`
	// GuardImage is the container image for guards (the sidecars in the data grids' pods). A site's agent normally uses
	// the image of its own pod. An agent that runs outside a pod gets this image from the simulator instead, when it
	// connects. An empty string means that there are no guards. The tag "outdated" simulates old guards, which do not
	// report the capability knows_changes.
	GuardImage *string `json:"guard_image,omitempty"`
	// Unlinked disconnects the cluster's router from the routers of the other clusters, so its data grids neither send
	// nor receive replicated objects. It needs Config.Platform.
	Unlinked bool `json:"unlinked,omitempty"`
	// Objects makes the data grids' calls that read and write objects fail. It needs Config.Platform.
	Objects ObjectFault `json:"objects,omitzero"`
}

// UnitFault is a fault of the units that match all of its patterns. Patterns use the syntax of
// path.Match; an empty one matches anything.
type UnitFault struct {
	ID string `json:"id,omitempty"`
	// Deployment is the key of the deployment. Over gRPC it comes from the call's metadata.
	Deployment string `json:"deployment,omitempty"`
	// Class is a pattern for the unit's class, in the form PACKAGE.CLASS.
	Class string `json:"class,omitempty"`
	// Function and Image match if any function of the unit matches.
	Function string `json:"function,omitempty"`
	Image    string `json:"image,omitempty"`

	// Refuse, if not 0, is the HTTP status with which a deploy fails.
	Refuse int `json:"refuse,omitempty"`
	// Condition, if not empty, is the condition that the unit reports along with Message, for example Down or Pending.
	// Over gRPC, a status call returns only the code OK and Message, whatever the condition is. Only the calls that
	// return the unit's record show the condition.
	Condition string `json:"condition,omitempty"`
	Message   string `json:"message,omitempty"`
	// TimeToRunning is how long the unit takes to start running. 0 means the cluster's setting.
	TimeToRunning Duration `json:"time_to_running,omitempty"`
	// MethodsThrow, if not empty, is the error with which the unit's methods fail. It needs Config.Platform.
	MethodsThrow string `json:"methods_throw,omitempty"`
	// MethodsHang makes the unit's methods run, but respond only when the fault is lifted.
	MethodsHang bool `json:"methods_hang,omitempty"`
}

// Validate returns all problems, joined.
func (f Faults) Validate() error {
	var errs []error
	if !(f.ErrorRate >= 0 && f.ErrorRate <= 1) {
		errs = append(errs, errors.New("error_rate must be between 0 and 1"))
	}
	if f.Latency < 0 {
		errs = append(errs, errors.New("latency must not be negative"))
	}
	if f.Status != 0 && !validStatus(f.Status) {
		errs = append(errs, errors.New("status must be between 200 and 599"))
	}
	errs = append(errs, validateCalls("calls", f.Calls), validateCalls("unimplemented", f.Unimplemented), f.Volumes.Validate(), f.Watches.validate(), f.Objects.validate())
	for i, u := range f.Units {
		if err := u.validate(); err != nil {
			errs = append(errs, fmt.Errorf("units[%d]: %w", i, err))
		}
	}
	for i, f := range f.Images {
		if err := f.validate(); err != nil {
			errs = append(errs, fmt.Errorf("images[%d]: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

func validStatus(status int) bool { return status >= 200 && status <= 599 }

func validateCalls(field string, calls []string) error {
	for _, call := range calls {
		if !slices.Contains(callNames, call) {
			return fmt.Errorf("%s: %q is not one of %v", field, call, callNames)
		}
	}
	return nil
}

func (u UnitFault) validate() error {
	var errs []error
	for _, pattern := range []string{u.ID, u.Deployment, u.Class, u.Function, u.Image} {
		if _, err := path.Match(pattern, ""); err != nil {
			errs = append(errs, fmt.Errorf("%q: %w", pattern, err))
		}
	}
	if u.Refuse != 0 && (u.Refuse < 400 || u.Refuse > 599) {
		errs = append(errs, errors.New("refuse must be between 400 and 599"))
	}
	if u.TimeToRunning < 0 {
		errs = append(errs, errors.New("time_to_running must not be negative"))
	}
	return errors.Join(errs...)
}

func (f Faults) concern(call string) bool {
	return len(f.Calls) == 0 || slices.Contains(f.Calls, call)
}

// of returns the fault of a unit, or the zero value if it has none.
func (f Faults) of(unit *model.DeploymentUnit) UnitFault {
	for i := range f.Units {
		if f.Units[i].matches(unit) {
			return f.Units[i]
		}
	}
	return UnitFault{}
}

func (u *UnitFault) matches(unit *model.DeploymentUnit) bool {
	if !matches(u.ID, unit.ID) || !matches(u.Deployment, unit.DeploymentKey) || !matches(u.Class, unit.PackageName+"."+unit.ClassKey) {
		return false
	}
	if u.Function == "" && u.Image == "" {
		return true
	}
	for _, f := range unit.Functions {
		image := ""
		if f.ProvisionConfig != nil && f.ProvisionConfig.ContainerImage != nil {
			image = *f.ProvisionConfig.ContainerImage
		}
		if matches(u.Function, f.FunctionKey) && matches(u.Image, image) {
			return true
		}
	}
	return false
}

// matches reports whether value matches pattern, which must be valid.
func matches(pattern, value string) bool {
	if pattern == "" {
		return true
	}
	matched, _ := path.Match(pattern, value) // validate has already checked the pattern.
	return matched
}

// Duration is a time.Duration that is text in JSON, as in 150ms.
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	value, err := time.ParseDuration(string(text))
	*d = Duration(value)
	return err
}
