package cli

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// WarnOfModules warns that an export names uploaded modules and holds none. stored, if not nil, tells
// which of them the control plane has anyway.
func (p *Env) WarnOfModules(documents *export.Documents, stored func(id string) bool) error {
	ids := map[string]bool{}
	for _, kind := range []storage.Kind{storage.KindPackage, storage.KindVersion, storage.KindDeployment} {
		if err := documents.Each(kind, func(_ string, text []byte) error {
			for _, url := range modules.URLsIn(text) {
				id, _ := modules.IDFromURL(url)
				ids[id] = true
			}
			return nil
		}); err != nil {
			return err
		}
	}
	lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(ids)), func(id string) bool { return stored != nil && stored(id) })
	if len(lacking) > 0 {
		p.Errorf("warning: the export names %s by URL, such as %s, and holds none; cluster snapshot save and restore carry modules too\n",
			model.Counted(len(lacking), "module"), lacking[0])
	}
	return nil
}
