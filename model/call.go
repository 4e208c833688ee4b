package model

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Limits of one call. Calls through the control plane are for people and pipelines; other traffic
// goes to the gateway.
const (
	MaxCallBytes = 1 << 20
	MaxCallTime  = 30 * time.Second
	// MaxPartition is the highest number that the data grid can tell from another.
	MaxPartition = 1<<16 - 1
)

// HeaderCallStatus holds the CallStatus in the API's response. Only a response whose body is the
// payload of a method has it.
const HeaderCallStatus = "X-Oprc-Call-Status"

// Call asks a deployment to run one method.
type Call struct {
	// Method is the name of a function binding.
	Method string
	// Object is the id of the object. It is empty for a stateless method.
	Object string
	// Cluster may be empty if the deployment runs in only one.
	Cluster string
	// Partition holds the object. The same id in another partition is another object.
	Partition uint32
	// Payload is the argument. A WebAssembly module gets null in place of an empty one.
	Payload []byte
}

// CallStatus is how a method ended, in the platform's words.
type CallStatus string

const (
	CallOkay           CallStatus = "OKAY"
	CallInvalidRequest CallStatus = "INVALID_REQUEST"
	CallAppError       CallStatus = "APP_ERROR"
	CallSystemError    CallStatus = "SYSTEM_ERROR"
)

// CallResult is the answer of a method.
type CallResult struct {
	Status  CallStatus
	Payload []byte
}

// Message returns the text of a failure. The platform's SDKs wrap it as {"error": TEXT}. Any other
// payload is returned whole.
func (r CallResult) Message() string {
	var wrapped map[string]string
	if json.Unmarshal(r.Payload, &wrapped) == nil && len(wrapped) == 1 && wrapped["error"] != "" {
		return wrapped["error"]
	}
	return strings.ToValidUTF8(string(bytes.TrimSpace(r.Payload)), "\uFFFD")
}

// ObjectID returns an id as the platform's gateway normalizes it. The data grid itself runs a call
// with any id, and then writes an object that no read finds.
func ObjectID(text string) (string, error) {
	const longest = 160
	foreign := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._:-", r)
	}
	if text == "" || len(text) > longest || strings.ContainsFunc(text, foreign) {
		return "", Errorf(CodeInvalid, "the id of an object must have 1 to %d letters, digits or characters of ._:-", longest)
	}
	return strings.ToLower(text), nil
}

// Methods lists what can be called on a deployment.
type Methods struct {
	Methods []Method `json:"methods"`
}

// Method is a function binding of a deployment's class.
type Method struct {
	Name string `json:"name"`
	// Stateless: a call names no object.
	Stateless bool `json:"stateless"`
	// GatewayPath is where the platform's gateway takes a POST for partition 0. ID stands for the
	// object. GatewayURL is the whole URL, or empty if no gateway is configured.
	GatewayPath string `json:"gateway_path"`
	GatewayURL  string `json:"gateway_url,omitempty"`
	// Waits: the method comes with a change that has not reached the data grid, so it does not run yet.
	Waits bool `json:"waits,omitempty"`
}

// GatewayPath returns Method.GatewayPath for a binding.
func GatewayPath(collection, method string, stateless bool) string {
	object := "/objects/ID"
	if stateless {
		object = ""
	}
	return "/api/class/" + url.PathEscape(collection) + "/0" + object + "/invokes/" + url.PathEscape(method)
}

// RunningGrid is the data grid that serves a unit now, with the settings that it was started with.
// They differ from the deployment's while a change waits.
type RunningGrid struct {
	Cluster string
	// Pod and Port are its address. Process changes whenever the data grid starts again.
	Pod, Process string
	Port         int64
	Collections  []GridCollection
	// HasGuard means that a guard runs beside it, and that each of its shards has one of the Folders.
	HasGuard bool
	// GuardIsDown means that its pod has a guard, which does not run.
	GuardIsDown bool
}

// GridNotReady is the error of a data grid that takes no calls now.
func GridNotReady(format string, args ...any) error {
	return &Error{Code: CodeConflict, Message: fmt.Sprintf(format, args...), Err: ErrGridNotReady}
}

// ErrGridNotReady matches the errors of GridNotReady.
var ErrGridNotReady = errors.New("the data grid is not ready")

// ErrCallCut matches the error of a call whose connection ended. It says nothing about the method.
var ErrCallCut = errors.New("the connection to the data grid ended")

// GridCollection is a collection of a running data grid.
type GridCollection struct {
	Name string
	// ShardType is in lower case.
	ShardType string
	// Partitions counts the partitions in all clusters. Held lists those of this data grid, in order.
	Partitions uint32
	Held       []uint32
	// Methods are its routes, by the name of the binding.
	Methods map[string]GridMethod
	// Folders has the place of each partition's files, if they are on a volume and the partition has no copies.
	Folders map[uint32]string
}

// ShardTypeRaft is the type of shards that agree on every write.
const ShardTypeRaft = "raft"

// Copies reports whether the data grids that hold a partition copy its objects to each other.
func (c GridCollection) Copies() bool { return c.ShardType == "mst" || c.ShardType == ShardTypeRaft }

// Fit checks a call against a method that the data grid has, and fills in its defaults. The data grid
// checks nothing itself.
func (c GridCollection) Fit(call *Call) error {
	method, hasModule := c.Methods[call.Method], false
	for _, m := range c.Methods {
		hasModule = hasModule || m.Module
	}
	switch {
	case !method.Stateless && call.Object == "":
		return Errorf(CodeInvalid, "method %s needs an object: name one with --object (the query parameter object); it need not exist yet", call.Method)
	case method.Stateless && call.Object != "":
		return Errorf(CodeInvalid, "method %s is stateless, and takes no object: leave out --object (the query parameter object)", call.Method)
	case hasModule && !method.Module:
		// Such a data grid looks for every method in its modules, unless the call comes by Zenoh.
		return Errorf(CodeConflict, "method %s runs in a container, and its class also has modules, so only the platform's gateway can call it: POST %s",
			call.Method, GatewayPath(c.Name, call.Method, method.Stateless))
	}
	if method.Stateless && call.Partition == 0 && len(c.Held) > 0 {
		call.Partition = c.Held[0] // any shard runs it
	}
	if method.Module && len(call.Payload) == 0 {
		call.Payload = []byte("null") // TypeScript classes fail on an empty payload
	}
	return nil
}

// GridMethod is how a data grid runs a method.
type GridMethod struct {
	Stateless bool
	// Module: the data grid runs it itself, from a WebAssembly module.
	Module bool
}
