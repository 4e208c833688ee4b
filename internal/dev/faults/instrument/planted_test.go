package instrument

import (
	"testing"
)

// TestPlantedFaultsHaveTheirPlace: each text that a planted fault replaces is there once,
// and failpoints and the clock find theirs beside it.
func TestPlantedFaultsHaveTheirPlace(t *testing.T) {
	t.Parallel()
	packages, err := listPackages(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range PlantedBugs() {
		o := &overlay{dir: t.TempDir(), Replace: map[string]string{}}
		if err := o.plant(fault.Name, packages); err != nil {
			t.Errorf("%s: %v", fault.Name, err)
		}
		if len(o.Replace) != 1 && o.modFile == "" {
			t.Errorf("%s changes nothing", fault.Name)
		}
	}
}
