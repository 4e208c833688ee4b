package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Packages has the calls for packages, which are sets of classes and functions.
type Packages struct{ c *Client }

// PackageFilter selects packages; empty fields select all.
type PackageFilter struct {
	// NamePattern is a substring of the name.
	NamePattern string
	// Tags selects packages with at least one of these tags.
	Tags []string
	// DependsOn selects packages that depend on this package.
	DependsOn string
	// Disabled selects only disabled packages if true, and only enabled ones if false.
	Disabled *bool
}

func (f PackageFilter) query() url.Values {
	q := set(url.Values{}, "name_pattern", f.NamePattern, "tags", strings.Join(f.Tags, ","), "depends_on", f.DependsOn)
	if f.Disabled != nil {
		q.Set("disabled", strconv.FormatBool(*f.Disabled))
	}
	return q
}

// PackageSummary is a package as one line of a list.
type PackageSummary struct {
	Name            string     `json:"name"`
	Version         string     `json:"version"`
	Disabled        bool       `json:"disabled"`
	ResourceVersion uint64     `json:"resource_version"`
	UpdatedAt       *time.Time `json:"updated_at"`
	Classes         []string   `json:"classes"`
	// Functions and Deployments are the numbers of the package's functions and deployments.
	Functions    int      `json:"functions"`
	Deployments  int      `json:"deployments"`
	Dependencies []string `json:"dependencies"`
}

// Get reads a package.
func (s Packages) Get(ctx context.Context, name string, opts ...Option) (model.Package, error) {
	return get[model.Package](ctx, s.c, read(nil, core.Packages, name), opts)
}

// Tree returns a package with its classes, and with the resource trees of at most 100 of its deployments, chosen by the
// worst state.
func (s Packages) Tree(ctx context.Context, name string, opts ...Option) (model.ResourceNode, error) {
	return get[model.ResourceNode](ctx, s.c, read(nil, core.Packages, name, "tree"), opts)
}

// YAML returns a package as a manifest that can be applied again.
func (s Packages) YAML(ctx context.Context, name string, opts ...Option) (string, error) {
	return s.c.text(ctx, read(url.Values{"view": {"yaml"}}, core.Packages, name), opts)
}

// List reads packages, in the order of their names.
func (s Packages) List(ctx context.Context, filter PackageFilter, opts ...Option) iter.Seq2[model.Package, error] {
	return pages[model.Package](ctx, s.c, read(filter.query(), core.Packages), opts)
}

// Summaries returns a one-line summary of each package.
func (s Packages) Summaries(ctx context.Context, filter PackageFilter, opts ...Option) iter.Seq2[PackageSummary, error] {
	q := filter.query()
	q.Set("view", "summary")
	return pages[PackageSummary](ctx, s.c, read(q, core.Packages), opts)
}

// Create stores a new package and its embedded deployments. It returns ErrConflict if the name is
// taken.
func (s Packages) Create(ctx context.Context, p model.Package, opts ...Option) (Result, error) {
	return s.store(ctx, http.MethodPost, p, useKey|useForce|useTakeOver, opts, core.Packages)
}

// Put creates or replaces a package, and stores its embedded deployments.
func (s Packages) Put(ctx context.Context, p model.Package, opts ...Option) (Result, error) {
	return s.store(ctx, http.MethodPut, p, useWrite|useAbsent|useForce|useTakeOver, opts, core.Packages, p.Name)
}

// Update is like Put, but the package must exist.
func (s Packages) Update(ctx context.Context, p model.Package, opts ...Option) (Result, error) {
	return s.store(ctx, http.MethodPost, p, useWrite|useForce|useTakeOver, opts, core.Packages, p.Name)
}

func (s Packages) store(ctx context.Context, method string, p model.Package, uses uses, opts []Option, path ...string) (Result, error) {
	k, err := packageCall(method, p, uses, path...)
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, k, opts)
}

func packageCall(method string, p model.Package, uses uses, path ...string) (call, error) {
	body, err := core.PackageBody(p, p.Deployments)
	k := write(method, uses|useAllow, body, path...)
	k.Query = url.Values{}
	if method == http.MethodPost {
		k.Query.Set("allow", "") // without the parameter, a node takes us for a client of the platform, and refuses less
	}
	if len(p.Deployments) > 0 {
		k.Query.Set("apply_deployments", "true")
	}
	return k, err
}

// PlanPut reports what Put would do. It changes nothing.
func (s Packages) PlanPut(ctx context.Context, p model.Package, opts ...Option) (PackagePlan, error) {
	k, err := packageCall(http.MethodPut, p, useVersion|useForce|useTakeOver, core.Packages, p.Name)
	if err != nil {
		return PackagePlan{}, err
	}
	return get[PackagePlan](ctx, s.c, k.dry(), opts)
}

// Delete removes a package. If the package has deployments, it requires [Cascade].
func (s Packages) Delete(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodDelete, useWrite|useCascade, nil, core.Packages, name), opts)
}

// PlanDelete reports what Delete would do. It changes nothing.
func (s Packages) PlanDelete(ctx context.Context, name string, opts ...Option) (DeletionPlan, error) {
	k := write(http.MethodDelete, useVersion|useCascade, nil, core.Packages, name)
	return get[DeletionPlan](ctx, s.c, k.dry(), opts)
}

// PartFilter selects classes or functions; empty fields select all.
type PartFilter struct {
	// Package selects the classes or functions of this package.
	Package string
	// KeyPattern is a substring of the key.
	KeyPattern string
}

func (f PartFilter) query() url.Values {
	return set(url.Values{}, "package", f.Package, "filter", f.KeyPattern)
}

// Classes reads the classes of packages; the key of each is PACKAGE.CLASS.
func (s Packages) Classes(ctx context.Context, filter PartFilter, opts ...Option) iter.Seq2[model.Class, error] {
	return listUnpaged[model.Class](ctx, s.c, read(filter.query(), core.Classes), opts)
}

// Functions reads the functions of packages.
func (s Packages) Functions(ctx context.Context, filter PartFilter, opts ...Option) iter.Seq2[model.Function, error] {
	return listUnpaged[model.Function](ctx, s.c, read(filter.query(), core.Functions), opts)
}
