package storage

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

func TestPartOfALargePackage(t *testing.T) {
	t.Parallel()
	p := model.Package{Name: "parts", Version: new("<1>\n"), Disabled: new(true), Dependencies: []string{"base"}}
	for i := range 100 {
		key := fmt.Sprintf("f%02d", i)
		p.Functions = append(p.Functions, model.Function{Key: key, Config: map[string]string{"key": "f00"}})
		p.Classes = append(p.Classes, model.Class{Key: fmt.Sprintf("C%02d", i), FunctionBindings: []model.FunctionBinding{
			{Name: "a", FunctionKey: key}, {Name: "b", FunctionKey: "f00"}, {Name: "c", FunctionKey: key}, {Name: "d", FunctionKey: "gone"},
		}})
	}
	user, err := model.EncodePackage(p)
	if err != nil {
		t.Fatal(err)
	}
	document := BuildDocument(Stamp{ResourceVersion: 1<<60 + 1, Generation: 2}, []byte(`"project":"team","newer":[1]`), user)
	whole, err := model.ParsePackage(document)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		d                  model.Deployment
		classes, functions []int
	}{
		"its class":     {model.Deployment{ClassKey: "C07"}, []int{7}, []int{0, 7}},
		"a lost class":  {model.Deployment{ClassKey: "gone"}, nil, nil},
		"its functions": {model.Deployment{ClassKey: "C00", Functions: []model.FunctionDeploymentSpec{{FunctionKey: "f09"}}}, []int{0}, []int{0, 9}},
		"an override": {model.Deployment{ClassKey: "C00", EnvOverrides: map[string]model.EnvOverride{
			"edge": {Functions: []model.FunctionOverride{{FunctionKey: "f08"}}},
		}}, []int{0}, []int{0, 8}},
		"neighbours": {model.Deployment{ClassKey: "C00", Placement: &model.Placement{
			Affinity: []model.AffinityTerm{{Class: "C03"}, {Deployment: "d"}}, AntiAffinity: []model.AffinityTerm{{Class: "C04"}, {Class: "other.C05"}},
		}}, []int{0, 3, 4}, []int{0}},
	} {
		want := whole
		want.Classes, want.Functions = []model.Class{}, []model.Function{}
		for _, i := range test.classes {
			want.Classes = append(want.Classes, whole.Classes[i])
		}
		for _, i := range test.functions {
			want.Functions = append(want.Functions, whole.Functions[i])
		}
		test.d.PackageName = p.Name
		got, err := DecodePackageFor(onePair{key: PackageKey(p.Name), value: document}, &test.d)
		if diff := cmp.Diff(&want, got); diff != "" || err != nil {
			t.Errorf("%s: error %v (-want +got):\n%s", name, err, diff)
		}
	}
	if got, err := DecodePackageFor(onePair{}, &model.Deployment{PackageName: p.Name}); got != nil || err != nil {
		t.Errorf("got %v, %v for a package that is gone, want nil, nil", got, err)
	}
}

// onePair is a Reader with at most one key, for code that does not scan.
type onePair struct {
	Reader
	key, value []byte
}

func (p onePair) Get(key []byte) ([]byte, error) {
	if string(key) != string(p.key) {
		return nil, nil
	}
	return p.value, nil
}
