package cli

import (
	"cmp"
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

// Token returns the token to send, or "" if there is none. The order is: the flag, OPRC_TOKEN, the
// content of OPRC_TOKEN_FILE, the login for these servers. The token goes only to the given servers
// and never appears in a message.
func (p *Env) Token() (string, error) {
	if p.Shown != "" {
		return p.Shown, nil
	}
	file := p.TokenFile
	if file == "" {
		if token := strings.TrimSpace(p.Getenv("OPRC_TOKEN")); token != "" {
			return token, nil
		}
		file = p.Getenv("OPRC_TOKEN_FILE")
	}
	if file == "" {
		here, err := p.ContextOf(p.Servers)
		return here.Token, err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", Usagef("the token cannot be read: %v", err)
	}
	token := secretfile.Text(text)
	if token == "" {
		return "", Usagef("the file %s holds no token", file)
	}
	return token, nil
}

// OwnerFlags adds the client flags and --data-dir to a command that administers the control plane. On a node's
// machine, the owner of the node needs no token.
func (p *Env) OwnerFlags(cmd *cobra.Command) *cobra.Command {
	p.ClientFlags(cmd)
	cmd.Flags().StringVar(&p.OwnDir, "data-dir", "", "data `DIR` of a node on this machine: connect through its socket, as its owner")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if p.OwnDir != "" {
			if cmd.Flags().Changed("server") {
				return Usagef("--server and --data-dir both select a node: give one of them")
			}
			p.Servers = []string{SocketOf(p.OwnDir)}
		}
		err := run(cmd, args)
		if away := (*client.UnreachableError)(nil); errors.As(err, &away) && errors.Is(away.Err, fs.ErrNotExist) {
			return fmt.Errorf("%w; name the data directory of a running node with --data-dir DIR", err)
		}
		return err
	}
	return cmd
}

// SocketOf returns the URL of the admin socket in a data directory.
func SocketOf(dir string) string { return "unix://" + filepath.Join(dir, ownersocket.Name) }

// OwnNode selects the socket of the default local node if no server is given.
func (p *Env) OwnNode(cmd *cobra.Command) {
	if p.OwnDir != "" || cmd.Flags().Changed("server") || p.Getenv("OPRC_SERVER") != "" {
		return
	}
	dir := p.Getenv("OPRC_DATA_DIR")
	dir = cmp.Or(dir, "data")
	p.Servers = []string{SocketOf(dir)}
}
