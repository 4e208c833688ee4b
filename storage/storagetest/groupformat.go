package storagetest

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// testGroupRaisesFormat checks that the first member of a group shuts out the releases that know no groups.
func testGroupRaisesFormat(e *env) {
	e.accept(storage.PutPackage{Name: "p", Document: []byte(`"name":"p","classes":[{"key":"C"}]`), Classes: []string{"C"}})
	d := model.Deployment{Key: "d", PackageName: "p", ClassKey: "C", Placement: &model.Placement{Everywhere: true}, Rollout: &model.Rollout{Group: "shop"}}
	e.accept(e.putOf(d, storage.Upsert, 0))
	_, header := e.save()
	same(e, "format of the backup", storage.OlderEventsFormat, header.Format)
}

// testDefaultsRaiseFormat checks that recorded defaults shut out the releases that would plan without them.
func testDefaultsRaiseFormat(e *env) {
	testGroupRaisesFormat(e)
	observed := model.DeploymentObserved{Defaults: model.DeploymentDefaults{Safe: true}}
	e.accept(storage.RecordUnitStatus{Deployment: "d", Generation: 1, Observed: &observed})
	_, header := e.save()
	same(e, "format of the backup", storage.DefaultsFormat, header.Format)
}
