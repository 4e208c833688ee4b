package storagetest

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// testPinnedClass checks that the first pinned class raises the format, and that a backup carries it.
func testPinnedClass(e *env) {
	e.accept(storage.PutPackage{Name: "p", Document: []byte(`"name":"p","classes":[{"key":"C"}]`), Classes: []string{"C"}})
	pin := func(class *model.Class) {
		d := model.Deployment{Key: "d", PackageName: "p", ClassKey: "C", Rollout: &model.Rollout{ReturnTo: 1, PinnedClass: class}}
		put, err := storage.NewPutDeployment(d, storage.Upsert, 0)
		if err != nil {
			e.Fatalf("encode deployment: %v", err)
		}
		e.accept(put)
	}
	hasFormat := func(e *env, want int) {
		e.view(func(r storage.Reader) error {
			format, err := storage.Format(r)
			same(e, "format", want, format)
			return err
		})
	}
	pin(nil)
	hasFormat(e, storage.FirstFormat)
	pin(&model.Class{Key: "C"})
	file, h := e.save()
	same(e, "format of the backup", storage.PinnedClassFormat, h.Format)
	restored := e.suite.env(e.T, e.open(e.T))
	restored.restoreAccess(file, false)
	hasFormat(restored, storage.PinnedClassFormat)
}
