package kube

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// Functions returns the functions in a unit's ClassRuntime. It returns ErrNotFound if the unit is gone or being deleted.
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

// Digest identifies what the pods of some functions run. A unit has the same digest as planned and as its ClassRuntime
// holds it. Modules are left out: they belong to the data grid, and a site's agent gives them other addresses.
func Digest(functions []model.FunctionDeploymentSpec) string {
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
