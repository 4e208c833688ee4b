package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestVerbOfTheEnvironment: OPRC_COMMAND is the verb where none is given, and only there.
func TestVerbOfTheEnvironment(t *testing.T) {
	t.Parallel()
	const help, settings = "Exit codes:", "http_addr: 127.0.0.1:1"
	tests := []struct {
		name, command, args, want string
	}{
		{"none", "", "", help},
		{"alone", "server --print-config --http-addr 127.0.0.1:1", "", settings},
		{"flags only", "server", "--print-config --http-addr 127.0.0.1:1", settings},
		{"another verb", "server", "version", "oprc-pm "},
		{"help", "server --print-config", "--help", help},
		{"version", "server --print-config", "--version", "oprc-pm "},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got := runIn(t.Context(), []string{"OPRC_COMMAND=" + tt.command}, "", strings.Fields(tt.args)...).want(t, cli.ExitOK)
			if !strings.Contains(got.out, tt.want) {
				t.Errorf("printed\n%s\nwant %q in it", got.out, tt.want)
			}
		})
	}
}
