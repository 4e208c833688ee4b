package catalogue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// packageSummary is a package as one line of a list.
type packageSummary struct {
	Name            string     `json:"name"`
	Version         *string    `json:"version"`
	Disabled        bool       `json:"disabled,omitempty"`
	ResourceVersion uint64     `json:"resource_version"`
	UpdatedAt       *time.Time `json:"updated_at,omitempty"`
	Classes         []string   `json:"classes"`
	Functions       int        `json:"functions"`
	Dependencies    []string   `json:"dependencies"`
	// Deployments is the number of the package's deployments.
	Deployments int `json:"deployments"`
}

// summarizePackage returns the summary of a stored package, as JSON.
func summarizePackage(r storage.Reader, name string, doc []byte) ([]byte, error) {
	p, err := model.ParsePackage(doc)
	if err != nil {
		return nil, fmt.Errorf("read package %q: %w", name, err)
	}
	s := packageSummary{
		Name: p.Name, Version: p.Version, Disabled: p.IsDisabled(), ResourceVersion: p.ResourceVersion, UpdatedAt: p.UpdatedAt,
		Classes: make([]string, len(p.Classes)), Functions: len(p.Functions), Dependencies: append([]string{}, p.Dependencies...),
	}
	for i, class := range p.Classes {
		s.Classes[i] = class.Key
	}
	if err := storage.ByPackage.Scan(r, name, "", func(string) (bool, error) {
		s.Deployments++
		return true, nil
	}); err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

// answerPackageYAML responds with the user-written fields of a package, as YAML that can be
// applied.
func answerPackageYAML(rq web.Request, name string) error {
	var doc []byte
	if err := rq.Read(func(r storage.Reader) error {
		found, err := r.Get(storage.PackageKey(name))
		doc = bytes.Clone(found)
		return err
	}); err != nil {
		return err
	}
	if doc == nil {
		return model.Errorf(model.CodeNotFound, "package %q does not exist", name)
	}
	return answerAsYAML(rq, name, doc)
}

// answerAsYAML responds with the user-written fields of doc, which is a stored package or one of its versions.
func answerAsYAML(rq web.Request, name string, doc []byte) error {
	p, err := model.ParsePackage(doc)
	if err != nil {
		return fmt.Errorf("read package %q: %w", name, err)
	}
	members, err := model.EncodePackage(p)
	if err != nil {
		return fmt.Errorf("encode package %q: %w", name, err)
	}
	text, err := yamlOf(members)
	if err != nil {
		return err
	}
	rq.SetETag(p.ResourceVersion)
	return answerYAML(rq, text)
}

// yamlOf converts a document's JSON fields, given without the enclosing braces, to YAML.
func yamlOf(members []byte) ([]byte, error) {
	text, err := model.MarshalYAML(json.RawMessage("{" + string(members) + "}"))
	if err != nil {
		return nil, fmt.Errorf("write YAML: %w", err)
	}
	return text, nil
}

func answerYAML(rq web.Request, text []byte) error {
	rq.Ctx.SetContentType(web.ContentTypeYAML)
	rq.Ctx.Response.SetBodyRaw(text)
	return nil
}

// GetPackage answers GET /api/v1/packages/{name}.
func GetPackage(rq web.Request, name string) error {
	view, err := rq.QueryView(web.ViewFull, web.ViewYAML)
	if err != nil {
		return err
	}
	if view == web.ViewYAML {
		return answerPackageYAML(rq, name)
	}
	return answerDocument(rq, "package", storage.PackagePrefix, name)
}
