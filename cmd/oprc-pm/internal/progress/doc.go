// Package progress holds what --wait does: it follows deployments, rollouts, drains and the health
// of clusters to their end, and shows the progress. It may use cli and show.
package progress

import "github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }
