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
		e.accept(e.putOf(d, storage.Upsert, 0))
	}
	pin(nil)
	same(e, "format", storage.FirstFormat, read(e, storage.Format))
	pin(&model.Class{Key: "C"})
	file, h := e.save()
	same(e, "format of the backup", storage.PinnedClassFormat, h.Format)
	restored := e.suite.env(e.T, e.open(e.T))
	restored.restoreAccess(file, false)
	same(e, "restored format", storage.PinnedClassFormat, read(restored, storage.Format))
}
