package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/auth/ownersocket"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client"
)

// token returns the token to send, or "" if there is none. The order is: the flag, OPRC_TOKEN, the
// content of OPRC_TOKEN_FILE, the login for these servers. The token goes only to the given servers
// and never appears in a message.
func (p *program) token() (string, error) {
	if p.shown != "" {
		return p.shown, nil
	}
	file := p.tokenFile
	if file == "" {
		if token := strings.TrimSpace(p.getenv("OPRC_TOKEN")); token != "" {
			return token, nil
		}
		file = p.getenv("OPRC_TOKEN_FILE")
	}
	if file == "" {
		here, err := p.contextOf(p.servers)
		return here.Token, err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", usagef("the token cannot be read: %v", err)
	}
	token := secretfile.Text(text)
	if token == "" {
		return "", usagef("the file %s holds no token", file)
	}
	return token, nil
}

// ownerFlags adds the flags of the access commands to cmd. On a node's machine, the owner of the
// node needs no token.
func (p *program) ownerFlags(cmd *cobra.Command) *cobra.Command {
	p.clientFlags(cmd)
	cmd.Flags().StringVar(&p.ownDir, "data-dir", "", "data `DIR` of a node on this machine: connect through its socket, as its owner")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if p.ownDir != "" {
			if cmd.Flags().Changed("server") {
				return usagef("--server and --data-dir both select a node: give one of them")
			}
			p.servers = []string{socketOf(p.ownDir)}
		}
		err := run(cmd, args)
		if away := (*client.UnreachableError)(nil); errors.As(err, &away) && errors.Is(away.Err, fs.ErrNotExist) {
			return fmt.Errorf("%w; name the data directory of a running node with --data-dir DIR", err)
		}
		return err
	}
	return cmd
}

func socketOf(dir string) string { return "unix://" + filepath.Join(dir, ownersocket.Name) }

// ownNode selects the socket of the default local node if no server is given.
func (p *program) ownNode(cmd *cobra.Command) {
	if p.ownDir != "" || cmd.Flags().Changed("server") || p.getenv("OPRC_SERVER") != "" {
		return
	}
	dir := p.getenv("OPRC_DATA_DIR")
	if dir == "" {
		dir = "data"
	}
	p.servers = []string{socketOf(dir)}
}
