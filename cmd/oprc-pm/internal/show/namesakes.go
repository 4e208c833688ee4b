package show

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// warnOfNamesakes warns that count documents have the one name in g, as functions in different
// packages may. onlyFirst means that the output has room for just one of them.
func (p commands) warnOfNamesakes(ctx context.Context, c *client.Client, g targetGroup, count int, onlyFirst bool) error {
	name := g.names[0]
	text := fmt.Sprintf("%d %s have this name", count, g.kind.Name)
	if g.kind.inPackages() {
		packages, err := packagesWith(ctx, c, g)
		if err != nil {
			return err
		}
		text = fmt.Sprintf("is in %s: %s", model.Counted(len(packages), "package"), model.NameList(packages))
	}
	if onlyFirst {
		text += "; only the first is shown"
		for _, flag := range []string{"package", "deployment"} {
			if g.kind.filters[flag] != "" {
				text += ", and --" + flag + " chooses one"
			}
		}
	}
	p.Warn(g.kind.Singular+"/"+name, text)
	return nil
}

// packagesWith names the packages that have the class or function in g, in the order of its list.
// The items of that list do not name their packages.
func packagesWith(ctx context.Context, c *client.Client, g targetGroup) (names []string, err error) {
	type part struct{ Key string }
	type parts struct {
		Name               string
		Classes, Functions []part
	}
	err = g.project.eachPackage(ctx, c, nil, func(raw json.RawMessage) error {
		return decodeThen(raw, func(pkg parts) error {
			if g.kind.Collection == client.Functions && slices.Contains(pkg.Functions, part{g.names[0]}) ||
				g.kind.Collection == client.Classes && slices.ContainsFunc(pkg.Classes, func(class part) bool { return pkg.Name+"."+class.Key == g.names[0] }) {
				names = append(names, pkg.Name)
			}
			return nil
		})
	})
	return names, err
}
