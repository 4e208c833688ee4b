package main

import "github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"

// commands gives the environment of a run to the commands that have no package of their own.
type commands struct{ *cli.Env }
