package show

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// fetch reads the documents of a group: by name, or the whole list.
func fetch(ctx context.Context, c *client.Client, g targetGroup, query url.Values, limit int) (client.List, error) {
	var list client.List
	first := true
	more, err := eachFound(ctx, c, g, query, limit, func(part client.List) error {
		if first {
			list.Meta, first = part.Meta, false
		}
		list.Items = append(list.Items, part.Items...)
		return nil
	})
	if err != nil {
		return client.List{}, err
	}
	list.More = more
	return list, nil
}

// eachFound reads the documents of a group and calls fn for each batch. It reports
// whether there are more than limit.
func eachFound(ctx context.Context, c *client.Client, g targetGroup, query url.Values, limit int, fn func(client.List) error) (more bool, err error) {
	switch {
	case len(g.names) > 0:
		list, err := fetchNamed(ctx, c, g, query)
		if err != nil {
			return false, err
		}
		return false, fn(list)
	case g.kind.newest > 0:
		list, err := fetchNewest(ctx, c, g, query, limit)
		if err != nil {
			return false, err
		}
		return list.More, fn(list)
	case g.kind.below == "" && g.kind.addressable && !g.kind.unpaged && g.project == nil:
		return c.EachPage(ctx, client.APIPath(g.kind.Collection), query, limit, fn)
	}
	// Lists without paging, and filtered ones, are truncated here.
	read, told := 0, false
	err = eachUnpaged(ctx, c, g, query, func(part client.List) error {
		if limit > 0 && read+len(part.Items) > limit {
			part.Items, more = part.Items[:limit-read], true
		}
		read += len(part.Items)
		if len(part.Items) > 0 || !told {
			told = true
			if err := fn(part); err != nil {
				return err
			}
		}
		if more {
			return errEnough
		}
		return nil
	})
	if more {
		return true, nil
	}
	return false, err
}

// errEnough stops reading a list when the rest is not needed.
var errEnough = errors.New("enough is read")

// eachUnpaged reads a whole collection, and passes on what is in the group's project.
func eachUnpaged(ctx context.Context, c *client.Client, g targetGroup, query url.Values, next func(client.List) error) error {
	fn := func(part client.List) (err error) {
		if part.Items, err = g.project.keep(ctx, c, g.kind, part.Items); err != nil {
			return err
		}
		part.Items = slices.DeleteFunc(part.Items, g.unselected)
		return next(part)
	}
	switch {
	case g.withPackage:
		return eachFunction(ctx, c, g, query, fn)
	case g.project != nil && g.kind.inPackages():
		return g.project.eachPart(ctx, c, g.kind, query, fn)
	case g.kind.below != "":
		return eachBelow(ctx, c, g, query, fn)
	case g.kind.addressable && !g.kind.unpaged:
		_, err := c.EachPage(ctx, client.APIPath(g.kind.Collection), query, 0, fn)
		return err
	case g.kind.addressable: // few
		list, err := c.ListRaw(ctx, client.APIPath(g.kind.Collection), query, 0)
		if err != nil {
			return err
		}
		return fn(list)
	}
	return c.EachUnpagedChunk(ctx, client.APIPath(g.kind.Collection), query, fn)
}

// eachFunction reads the functions from their packages, and adds the name of its package to each.
func eachFunction(ctx context.Context, c *client.Client, g targetGroup, query url.Values, fn func(client.List) error) error {
	type functions struct {
		Name      string
		Functions []model.Function
	}
	return g.project.eachPackage(ctx, c, pick(query, "consistency"), func(raw json.RawMessage) error {
		return decodeThen(raw, func(pkg functions) error {
			if only := query.Get("package"); only != "" && only != pkg.Name {
				return nil
			}
			var list client.List
			for _, function := range pkg.Functions {
				row, err := json.Marshal(functionRow{Function: function, Package: pkg.Name})
				if err != nil {
					return fmt.Errorf("encode function %s: %w", function.Key, err)
				}
				list.Items = append(list.Items, row)
			}
			return fn(list)
		})
	})
}

// fetchNamed reads the named documents, and fails if one is missing.
func fetchNamed(ctx context.Context, c *client.Client, g targetGroup, query url.Values) (client.List, error) {
	var list client.List
	if g.kind.below == "" && g.kind.addressable {
		for _, name := range g.names {
			raw, meta, err := c.GetRaw(ctx, client.APIPath(g.kind.Collection, name), pick(query, "consistency", "min_index", "cluster"))
			if err != nil {
				return client.List{}, err
			}
			if in, err := g.project.passes(ctx, c, g.kind, raw); err != nil || !in {
				return client.List{}, cmp.Or(err, g.missing(name))
			}
			list.Items, list.Meta = append(list.Items, raw), meta
		}
		return list, nil
	}
	found := map[string][]json.RawMessage{}
	// longer holds, by name, a key that ends in it: a class is named PACKAGE.CLASS.
	longer := map[string]string{}
	err := eachUnpaged(ctx, c, g, query, func(part client.List) error {
		list.Meta = part.Meta
		for _, raw := range part.Items {
			name := g.kind.key(raw)
			if slices.Contains(g.names, name) {
				found[name] = append(found[name], raw)
			} else if last := name[strings.LastIndex(name, ".")+1:]; slices.Contains(g.names, last) {
				longer[last] = name
			}
		}
		return nil
	})
	if err != nil {
		return client.List{}, err
	}
	for _, name := range g.names {
		switch {
		case len(found[name]) > 0:
		case longer[name] != "":
			return client.List{}, fmt.Errorf("%w, did you mean %s?", g.missing(name), longer[name])
		default:
			return client.List{}, g.missing(name)
		}
		list.Items = append(list.Items, found[name]...)
	}
	return list, nil
}

// missing returns the error for a name that the group lacks.
func (g targetGroup) missing(name string) error {
	where := ""
	if g.project != nil {
		where = " in project " + g.project.name
	}
	return model.Errorf(model.CodeNotFound, "%s %q does not exist%s", g.kind.Singular, name, where)
}

// fetchNewest reads the newest documents of a list that is sorted oldest first. The server
// truncates it.
func fetchNewest(ctx context.Context, c *client.Client, g targetGroup, query url.Values, limit int) (client.List, error) {
	if limit == 0 {
		limit = g.kind.newest
	}
	// One extra item shows whether there are more.
	query.Set("limit", strconv.Itoa(limit+1))
	if g.project != nil {
		query.Set("limit", strconv.Itoa(storage.MaxEvents)) // the newest may all be of other projects
	}
	list, err := c.ListRaw(ctx, client.APIPath(g.kind.Collection), query, 0)
	if err == nil {
		list.Items, err = g.project.keep(ctx, c, g.kind, list.Items)
	}
	if over := len(list.Items) - limit; over > 0 {
		list.Items, list.More = list.Items[over:], true
	}
	return list, err
}

// eachBelow reads a sub-collection, such as the units or revisions of a deployment, for one
// resource or for each resource in turn.
func eachBelow(ctx context.Context, c *client.Client, g targetGroup, query url.Values, fn func(client.List) error) error {
	fresh := pick(query, "consistency", "min_index")
	of := func(owner string) (client.List, error) {
		found, err := c.ListRaw(ctx, client.APIPath(g.kind.below, owner, g.kind.Name), fresh, 0)
		found.Items = slices.DeleteFunc(found.Items, func(raw json.RawMessage) bool { return !g.kind.matches(raw, query) })
		return found, err
	}
	if owner := query.Get(g.kind.parameter); owner != "" {
		found, err := of(owner)
		if err != nil {
			return err
		}
		return fn(found)
	}
	if g.kind.event == storage.KindUnit {
		return c.EachUnitChunk(ctx, query.Get("env"), fresh, fn)
	}
	_, err := c.EachPage(ctx, client.APIPath(g.kind.below), fresh, 0, func(owners client.List) error {
		all := client.List{Meta: owners.Meta}
		for _, raw := range owners.Items {
			found, err := of(keyOf("key")(raw))
			if err != nil && !client.IsNotFound(err) { // deleted since it was listed
				return err
			}
			all.Items = append(all.Items, found.Items...)
		}
		return fn(all)
	})
	return err
}

// pick returns the parameters of a query that are among names.
func pick(query url.Values, names ...string) url.Values {
	picked := url.Values{}
	for _, name := range names {
		if value := query.Get(name); value != "" {
			picked.Set(name, value)
		}
	}
	return picked
}
