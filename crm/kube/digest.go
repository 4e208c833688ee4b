package kube

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// Functions returns the functions in a unit's ClassRuntime (the CRM's custom resource). It returns ErrNotFound if the
// unit is gone or being deleted.
func (n *Namespace) Functions(ctx context.Context, id string) ([]model.FunctionDeploymentSpec, error) {
	u, err := n.unit(ctx, id)
	if err != nil {
		return nil, err
	}
	if u.runtime.Metadata.deleting() {
		return nil, &Error{Kind: ErrNotFound, Message: "the unit is being deleted"}
	}
	return u.runtime.Spec.Functions, nil
}

// FunctionsDigest returns a hash of what the pods of the given functions run. The hash is the same for a unit's planned
// functions and for those in its ClassRuntime. WebAssembly modules are left out: they run in the data grid, and at a
// site their URLs are rewritten to point to the agent's cache.
func FunctionsDigest(functions []model.FunctionDeploymentSpec) string {
	written := asWritten(functions)
	for i, f := range written {
		provision := *f.ProvisionConfig
		provision.WasmModuleURL, provision.WasmFuel, provision.Port = nil, nil, new(uint16(port(f)))
		written[i].ProvisionConfig, written[i].Description, written[i].AvailableLocation = &provision, nil, nil
	}
	text, _ := json.Marshal(written) //nolint:errchkjson // strings and whole numbers always encode
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:10])
}
