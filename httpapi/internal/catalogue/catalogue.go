// Package catalogue serves the routes that read what users have declared: packages and their versions, deployments and
// runtime states. It also lists the classes and the functions of all packages. For that it decodes one package at a time,
// outside the store's read transaction, and copies the stored JSON of each class or function into the response.
package catalogue

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// ListClasses returns the classes of all packages, with their keys rewritten to
// <package>.<class>.
func ListClasses(rq web.Request) error {
	return answerCatalogue(rq, func(dst []byte, pkg cataloguePackage, filter string) ([]byte, error) {
		for _, class := range pkg.Classes {
			qualified, name, err := qualifyKey(pkg.Name, class)
			if err != nil {
				return nil, fmt.Errorf("read a class of package %q: %w", pkg.Name, err)
			}
			if strings.Contains(name, filter) {
				dst = append(append(dst, web.ItemSeparator...), qualified...)
			}
		}
		return dst, nil
	})
}

// ListFunctions returns the functions of all packages, unchanged.
func ListFunctions(rq web.Request) error {
	return answerCatalogue(rq, func(dst []byte, pkg cataloguePackage, filter string) ([]byte, error) {
		for _, function := range pkg.Functions {
			var head struct {
				Key string `json:"key"`
			}
			if err := json.Unmarshal(function, &head); err != nil {
				return nil, fmt.Errorf("read a function of package %q: %w", pkg.Name, err)
			}
			if strings.Contains(head.Key, filter) {
				dst = append(append(dst, web.ItemSeparator...), function...)
			}
		}
		return dst, nil
	})
}

// cataloguePackage is a package whose parts are left encoded.
type cataloguePackage struct {
	Name      string           `json:"name"`
	Classes   []jsontext.Value `json:"classes"`
	Functions []jsontext.Value `json:"functions"`
}

// answerCatalogue responds with a list of what the items function appends for each package, or only for the package in
// ?package=. The parameter ?filter= is passed to items, which matches it as a substring of the key.
func answerCatalogue(rq web.Request, items func(dst []byte, pkg cataloguePackage, filter string) ([]byte, error)) error {
	only, err := rq.QueryAlias("package", "package_name")
	if err != nil {
		return err
	}
	filter, _, err := rq.Query("filter")
	if err != nil {
		return err
	}
	return rq.AnswerList(web.Listing{
		Scan: func(r storage.Reader, from string, visit storage.Visit) error {
			if only == "" {
				return storage.ListPackages(r, storage.PackageQuery{}, from, visit)
			}
			doc, err := r.Get(storage.PackageKey(only))
			if err != nil || doc == nil || from > only {
				return err
			}
			_, err = visit(only, doc)
			return err
		},
		Render: func(dst, doc []byte) ([]byte, error) {
			var pkg cataloguePackage
			if err := json.Unmarshal(doc, &pkg); err != nil {
				return nil, fmt.Errorf("decode package: %w", err)
			}
			return items(dst, pkg, filter)
		},
		Unpaged: true,
	})
}

// qualifyKey rewrites the key of an encoded class to <package>.<class> and leaves
// the rest as it is.
func qualifyKey(pkg string, class jsontext.Value) (qualified []byte, name string, err error) {
	var members struct {
		Key  string         `json:"key"`
		Rest jsontext.Value `json:",embed"`
	}
	if err := json.Unmarshal(class, &members); err != nil {
		return nil, "", err
	}
	members.Key = pkg + "." + members.Key
	qualified, err = json.Marshal(members)
	return qualified, members.Key, err
}
