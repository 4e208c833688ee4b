package documents

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// keepDefaultVolumes removes "persistent: false" from each class whose deployments have a volume by default. The
// platform's clients send false for an absent value, so from them false does not mean that the objects should move off
// their volume.
func keepDefaultVolumes(rq web.Request, pkg *model.Package) error {
	saysFalse := func(c model.Class) bool { return !c.LeavesOutPersistent() && !c.IsPersistent() }
	if !slices.ContainsFunc(pkg.Classes, saysFalse) {
		return nil
	}
	onVolume := map[string]bool{}
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) error {
		err := storage.ByPackage.Scan(r, pkg.Name, "", func(key string) (bool, error) {
			d, _, err := web.ReadDeployment(r, key)
			if d.Defaults.Volume && d.VolumeClaim != "" {
				onVolume[d.ClassKey] = true
			}
			return true, err
		})
		if err != nil || len(onVolume) == 0 {
			return err
		}
		stored, err := web.StoredDocuments{Reader: r}.GetPackage(context.Background(), pkg.Name)
		for _, class := range stored.Classes {
			onVolume[class.Key] = onVolume[class.Key] && class.LeavesOutPersistent()
		}
		return err
	})
	for i := range pkg.Classes {
		if class := &pkg.Classes[i]; onVolume[class.Key] && saysFalse(*class) {
			class.StateSpec.Persistent = nil
			rq.Warn("class " + class.Key + " keeps its default volume; to give that up, send persistent: false with PUT or with oprc-pm apply")
		}
	}
	return err
}
