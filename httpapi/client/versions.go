package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// AsVersion makes [Client.Apply] store the manifest's packages as this version, and pin its deployments to it.
func AsVersion(version string) Option { return query(useAsVersion, "AsVersion", "version", version) }

// Versions lists the kept versions of a package, the newest first, and says where each is pinned and runs.
func (s Packages) Versions(ctx context.Context, name string, opts ...Option) ([]model.VersionStatus, error) {
	return get[[]model.VersionStatus](ctx, s.c, read(nil, core.Packages, name, "versions"), opts)
}

// Version reads one version of a package.
func (s Packages) Version(ctx context.Context, name, version string, opts ...Option) (model.Package, error) {
	return get[model.Package](ctx, s.c, read(nil, core.Packages, name, "versions", version), opts)
}

// Promote pins deployments of a package to a version, like oprc-pm promote. They roll out after the call returns; use
// [Deployments.WaitRunning] to wait for one.
func (s Packages) Promote(ctx context.Context, name string, p model.Promotion, opts ...Option) (model.PromotionResult, error) {
	k, err := promotionCall(name, p, useKey|useAllow)
	if err != nil {
		return model.PromotionResult{}, err
	}
	return get[model.PromotionResult](ctx, s.c, k, opts)
}

// PlanPromote reports what Promote would do. It changes nothing.
func (s Packages) PlanPromote(ctx context.Context, name string, p model.Promotion, opts ...Option) (model.PromotionResult, error) {
	k, err := promotionCall(name, p, useAllow)
	if err != nil {
		return model.PromotionResult{}, err
	}
	return get[model.PromotionResult](ctx, s.c, k.dry(), opts)
}

func promotionCall(name string, p model.Promotion, uses uses) (call, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return call{}, fmt.Errorf("encode promotion: %w", err)
	}
	return write(http.MethodPost, uses, body, core.Packages, name, "promote"), nil
}
