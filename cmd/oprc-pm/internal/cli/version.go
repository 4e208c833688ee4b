package cli

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
)

// LinkedVersion is the version that the linker gave to package main, if any. main sets it first.
var LinkedVersion string

// Version names this build.
func Version() string {
	if LinkedVersion != "" {
		return LinkedVersion
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "dev"
}

// BuildInfo is the output of `version -o json`.
func BuildInfo() diagnosis.Build {
	info := diagnosis.Build{Version: Version(), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return info
	}
	modified := false
	for _, setting := range build.Settings {
		switch setting.Key {
		case "vcs.revision":
			info.Revision = setting.Value
		case "vcs.modified":
			modified = setting.Value == "true"
		}
	}
	if modified && info.Revision != "" {
		info.Revision += "+"
	}
	return info
}

// VersionCommand returns the command version.
func (p *Env) VersionCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Example: `  oprc-pm version
  oprc-pm version -o json`,
		Args: UsageArgs(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			info := BuildInfo()
			if output != "" {
				return p.PrintStructured(output, info)
			}
			p.Printf("oprc-pm %s (%s, %s)\n", info.Version, info.Go, info.Platform)
			return nil
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "json or yaml")
	return cmd
}
