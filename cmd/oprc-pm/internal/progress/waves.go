package progress

import (
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// WavesText lists waves in their order, with their times if they have any.
func WavesText(waves []model.Wave) string {
	const enough = 10
	var parts []string
	for i, wave := range waves {
		names := cli.Cell(model.NameList(wave.Clusters))
		if !wave.At.IsZero() {
			names += " at " + model.WindowTime(wave.At)
		}
		switch {
		case wave.Offline:
			parts = append(parts, "when online: "+names)
		case i < enough && wave.Canary:
			parts = append(parts, fmt.Sprintf("%d. %s (canary)", i+1, names))
		case i < enough:
			parts = append(parts, fmt.Sprintf("%d. %s", i+1, names))
		case i == len(waves)-1 || waves[i+1].Offline:
			parts = append(parts, model.Counted(i+1-enough, "further wave"))
		}
		if i < enough && wave.Canary && i+1 < len(waves) && !waves[i+1].Canary {
			parts = append(parts, "an approval")
		}
	}
	return strings.Join(parts, "; ")
}
