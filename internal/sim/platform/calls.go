package platform

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// SimulatedNotice is part of every response to a method call, so that nobody mistakes the response for the output of
// their own code.
const SimulatedNotice = "the simulator runs no code"

// callsKey is the key of the entry in which every simulated method counts the calls on its object. The count is stored
// the way a TypeScript class stores a field.
const callsKey = "calls"

func callsEntry(calls int) Entry { return Entry{Key: callsKey, Data: []byte(strconv.Itoa(calls))} }

// callAnswer is the payload of a call that succeeded.
type callAnswer struct {
	Simulated string `json:"simulated"`
	Method    string `json:"method"`
	Object    string `json:"object,omitempty"`
	// Calls counts the calls on the object, including this one.
	Calls int `json:"calls,omitempty"`
	// The call's request payload is echoed in Data if it is JSON, and otherwise in Bytes.
	Data  json.RawMessage `json:"data,omitempty"`
	Bytes []byte          `json:"data_base64,omitempty"`
	FunctionResponse
}

// FailedResult returns the answer of a method that fails, in the form of the platform's SDKs.
func FailedResult(status model.CallStatus, message string) model.CallResult {
	payload, _ := json.Marshal(map[string]string{"error": message + " (" + SimulatedNotice + ")"}) // only strings
	return model.CallResult{Status: status, Payload: payload}
}

// Call runs a method, as a call to the data grid's gRPC port does. A call on an object increments the object's entry
// "calls". It uses the object's id as given, without validating or lower-casing it. A returned *Refusal stands for an
// error that the data grid reports as a gRPC status.
func (g Process) Call(collection string, call model.Call) (result model.CallResult, err error) {
	err = g.do(func() error {
		result, err = g.cluster.call(g.open(collection, call.Partition), collection, call)
		return err
	})
	return result, err
}

func (c *Cluster) call(s *gridCollection, collection string, call model.Call) (model.CallResult, error) {
	if s == nil {
		return model.CallResult{}, notFound("the shard is not open here, so the call would go to any class named %s", collection)
	}
	var r route
	if i := slices.IndexFunc(s.Invocations.Routes, func(r route) bool { return r.binding == call.Method }); i >= 0 {
		r = s.Invocations.Routes[i]
	}
	answer := callAnswer{Simulated: SimulatedNotice, Method: call.Method, Object: call.Object,
		FunctionResponse: FunctionResponse{Cluster: c.name, Unit: text(s.pod.labels(), ownerLabel), Image: r.module}}
	runs := s.pod
	switch {
	case s.modules != nil && (r.module == "" || s.lacksModule(call.Partition, r)):
		// As on the real platform, a data grid that has any WebAssembly modules looks for every method in those
		// modules. So a method without a loaded module fails, even if a container implements it.
		return model.CallResult{}, &Refusal{Status: 500, Reason: "InternalError", Message: "WASM module not loaded for fn_id=" + call.Method}
	case r.url == "":
		return model.CallResult{}, notFound("No func %s on class %s exists", call.Method, collection)
	case r.module != "" && len(call.Payload) == 0:
		return FailedResult(model.CallSystemError, "a TypeScript class fails on an empty payload"), nil
	case r.module == "":
		if runs = c.answering(serviceOf(r.url)); runs == nil {
			return model.CallResult{}, unreachable("function %s does not answer", serviceOf(r.url))
		}
		answer.Image, answer.Secrets = runs.image, runs.secrets
	}
	if call.Object != "" {
		at := address{call.Partition, call.Object}
		before, _ := s.objects[at].Entry(callsKey)
		_ = json.Unmarshal(before.Data, &answer.Calls) // anything but a whole number counts as 0
		answer.Calls++
		if err := c.platform.write(s, at, s.objects[at].with(callsEntry(answer.Calls))); err != nil {
			return FailedResult(model.CallSystemError, err.Error()), nil // the method fails, not the call
		}
	}
	c.log(runs, "invoked %q on object %q", call.Method, call.Object)
	if answer.Bytes = call.Payload; json.Valid(call.Payload) {
		answer.Data, answer.Bytes = call.Payload, nil
	}
	payload, err := json.Marshal(answer)
	return model.CallResult{Status: model.CallOkay, Payload: payload}, err
}
