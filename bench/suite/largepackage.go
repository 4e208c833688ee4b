package suite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// packageOptions describes a package with so many classes, each with a function and a deployment.
type packageOptions struct {
	classes, turns int
	// repeats is how often plan and diff run in a turn. For the small package they run ten times as
	// often, because processor time is counted in steps of 10 ms.
	repeats int
}

func suitePackage() packageOptions { return packageOptions{classes: 1000, turns: 3, repeats: 1} }

func smokePackage() packageOptions { return packageOptions{classes: 100, turns: 1, repeats: 1} }

// packageGoal is the promised processor time for ten times the classes and deployments.
const packageGoal = 13

// Validate implements bench.Experiment.
func (o packageOptions) Validate() error {
	return bench.CheckRange("number of classes", o.classes, 10, 1000)
}

// Describe implements bench.Experiment.
func (o packageOptions) Describe() bench.Run {
	return bench.Run{Name: "package, 1 node", Clients: 1, Turns: o.turns, Settings: bench.SettingsOf(map[string]any{"classes": o.classes})}
}

// packageCommands are the measured commands, in their order. The package is new to plan and apply,
// and diff finds another image in every function. So plan and diff exit with 1.
var packageCommands = []struct {
	name     string
	args     []string
	exitCode int
}{
	{"plan", nil, 1},
	{"apply", []string{"--wait"}, 0},
	{"diff", []string{"--image", "registry.example/cart:2"}, 1},
}

// Measure compares the processor time that the commands cost a node, for a tenth of the package and
// for all of it. Every turn has a new node, so that earlier packages cost nothing.
func (o packageOptions) Measure(ctx context.Context, x *bench.Trial) error {
	costs := [2]map[string][]float64{{}, {}}
	for range o.turns {
		for i, parts := range []int{10, 1} {
			_, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) error {
				return runPackageCommands(ctx, turn, o.classes/parts, o.repeats*parts, costs[i])
			})
			if err != nil {
				return err
			}
		}
	}
	for _, command := range packageCommands {
		name, small, large := "CPU for "+command.name, costs[0][command.name], costs[1][command.name]
		x.AddMedian(bench.Figure{Name: name + ", small", Unit: "s"}, small)
		x.AddMedian(bench.Figure{Name: name + ", large", Unit: "s"}, large)
		x.AddMedian(bench.Figure{Name: name + ", large over small", Unit: "×", Most: bench.Bound(packageGoal)}, bench.Ratios(large, small))
	}
	return nil
}

// runPackageCommands adds to costs the processor seconds that one run of each command costs a new node.
func runPackageCommands(ctx context.Context, x *bench.Trial, classes, repeats int, costs map[string][]float64) error {
	o := bench.DefaultOrchestrateOptions()
	o.Clusters, o.Deployments = o.UnitsEach, classes
	b, err := startTestbed(ctx, x, o)
	if err != nil {
		return err
	}
	file := filepath.Join(x.Dir, "package.yml")
	if err := errors.Join(os.WriteFile(file, b.largePackage(), 0o600), b.RegisterClusters(ctx)); err != nil {
		return err
	}
	for _, command := range packageCommands {
		runs := repeats
		if command.name == "apply" {
			runs = 1
		}
		if err := x.Host.Settle(ctx, b.Addr(), 200*time.Millisecond, bench.RestLimit); err != nil {
			return err
		}
		cpu, _, err := bench.CPUSeconds(b.Local.Processes(), func() error {
			for range runs {
				if _, err := b.command(ctx, command.exitCode, append([]string{command.name, "-f", file}, command.args...)...); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		costs[command.name] = append(costs[command.name], cpu/float64(runs))
	}
	return b.CheckUnits(ctx)
}

// largePackage returns a package with a class for each deployment, which runs in both clusters.
func (b *testbed) largePackage() []byte {
	first, _ := b.Farm.Cluster(0)
	second, _ := b.Farm.Cluster(1)
	text := []byte("name: large\nversion: '1'\n")
	for _, list := range [][2]string{
		{"classes", "key: C%[1]d, function_bindings: [{name: add, function_key: C%[1]d.add, access_modifier: PUBLIC}]"},
		{"functions", "key: C%d.add, provision_config: {container_image: 'registry.example/cart:1'}"},
		{"deployments", "key: d%[1]d, package_name: large, class_key: C%[1]d, target_envs: [" + first + ", " + second + "]"},
	} {
		text = append(text, list[0]+":\n"...)
		for i := range b.Options.Deployments {
			text = fmt.Appendf(text, "- {"+list[1]+"}\n", i)
		}
	}
	return text
}
