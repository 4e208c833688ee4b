package platform

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// Simulated is in every answer to a call, so that nobody takes it for the answer of their code.
const Simulated = "the simulator runs no code"

// callAnswer is the payload of a call that succeeded.
type callAnswer struct {
	Simulated string `json:"simulated"`
	Method    string `json:"method"`
	Object    string `json:"object,omitempty"`
	// Calls counts the writes of the object, including this call.
	Calls int `json:"calls,omitempty"`
	// The payload is in Data if it is JSON, and otherwise in Bytes.
	Data  json.RawMessage `json:"data,omitempty"`
	Bytes []byte          `json:"data_base64,omitempty"`
	Answer
}

// Failed returns the answer of a method that fails, in the form of the platform's SDKs.
func Failed(status model.CallStatus, message string) model.CallResult {
	payload, _ := json.Marshal(map[string]string{"error": message + " (" + Simulated + ")"}) // only strings
	return model.CallResult{Status: status, Payload: payload}
}

// Call runs a method in the data grid of a pod, as a call to its gRPC port does. A call on an object
// writes it. An error is one that the data grid reports as a status of gRPC.
func (c *Cluster) Call(pod, collection string, call model.Call) (model.CallResult, error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	s := c.openShare(pod, collection, call.Partition)
	if s == nil {
		return model.CallResult{}, notFound("the shard is not open here, so the call would go to any class named %s", collection)
	}
	var r route
	if i := slices.IndexFunc(s.Invocations.Routes, func(r route) bool { return r.binding == call.Method }); i >= 0 {
		r = s.Invocations.Routes[i]
	}
	answer := callAnswer{Simulated: Simulated, Method: call.Method, Object: call.Object,
		Answer: Answer{Cluster: c.name, Unit: text(s.pod.labels(), ownerLabel), Image: r.module}}
	runs := s.pod
	switch {
	case s.modules != nil && (r.module == "" || s.lacksModule(call.Partition, r)):
		// A data grid with modules looks for every method in them.
		return model.CallResult{}, &Refusal{Status: 500, Reason: "InternalError", Message: "WASM module not loaded for fn_id=" + call.Method}
	case r.url == "":
		return model.CallResult{}, notFound("No func %s on class %s exists", call.Method, collection)
	case r.module != "" && len(call.Payload) == 0:
		return Failed(model.CallSystemError, "a TypeScript class fails on an empty payload"), nil
	case r.module == "":
		if runs = c.answering(serviceOf(r.url)); runs == nil {
			return model.CallResult{}, unreachable("function %s does not answer", serviceOf(r.url))
		}
		answer.Image = runs.image
	}
	if call.Object != "" {
		if _, held := s.objects[call.Object]; !held && c.platform.objects >= maxObjects {
			return Failed(model.CallSystemError, "that is more than the simulated data grids hold"), nil
		}
		// Unlike a real data grid, the model finds the partition of an object by its id.
		answer.Calls = s.objects[call.Object].writes + 1
		c.platform.write(s, call.Object, []byte(`{"calls":`+strconv.Itoa(answer.Calls)+`}`), false)
	}
	c.log(runs, "invoked %q on object %q", call.Method, call.Object)
	if answer.Bytes = call.Payload; json.Valid(call.Payload) {
		answer.Data, answer.Bytes = call.Payload, nil
	}
	payload, err := json.Marshal(answer)
	return model.CallResult{Status: model.CallOkay, Payload: payload}, err
}

// openShare returns what the data grid of a pod holds of a collection, or nil unless the partition
// is open there.
func (c *Cluster) openShare(pod, collection string, partition uint32) *share {
	if p := c.pods[pod]; p != nil && !p.ended {
		for _, s := range p.grid {
			if s.Name == collection && len(s.shards[partition]) > 0 {
				return s
			}
		}
	}
	return nil
}
