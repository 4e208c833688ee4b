package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/shell"
)

// Contexts are the control planes that the user signed in to, with their tokens. They are stored in
// a file that only the user can read.
type Contexts struct {
	// Current is the context that commands use if no server is given.
	Current  string                  `json:"current"`
	Contexts map[string]LoginContext `json:"contexts"`
}

// LoginContext is one control plane.
type LoginContext struct {
	Servers []string `json:"servers"`
	CAFile  string   `json:"ca_file,omitempty"`
	// Token is sent only to these servers.
	Token     string    `json:"token,omitempty"`
	Principal string    `json:"principal,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
}

// contextsFile returns the path of the contexts file, or "" if there is no place for it.
func (p *Env) contextsFile() string {
	dir := p.Getenv("XDG_CONFIG_HOME")
	if dir == "" {
		home := p.Getenv("HOME")
		if home == "" {
			return ""
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "oprc-pm", "contexts.json")
}

func readContexts(path string) (c Contexts, err error) {
	if path == "" {
		return c, nil
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return c, nil // a user who can't read the file has no contexts
	}
	if err != nil {
		return c, Usagef("the contexts cannot be read: %v", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return c, Usagef("others can read the tokens in %s: chmod 600 %[1]s, and sign in again", path)
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return c, Usagef("the contexts in %s cannot be read: %v; delete the file and run oprc-pm login again", path, err)
	}
	return c, nil
}

// KeepContexts applies change to the contexts and saves them. It reads the file again, under a
// lock, because other commands may have written it since this one started.
func (p *Env) KeepContexts(change func(c *Contexts)) error {
	if p.KeptErr != nil {
		return p.KeptErr
	}
	path := p.contextsFile()
	if path == "" {
		return Usagef("there is no folder to save the login in: set HOME or XDG_CONFIG_HOME")
	}
	lock, err := lockContexts(path)
	if err != nil {
		return fmt.Errorf("save the contexts: %w", err)
	}
	defer func() { _ = lock.Close() }() // it has no content to lose
	c, err := readContexts(path)
	if err != nil {
		return err
	}
	if c.Contexts == nil {
		c.Contexts = map[string]LoginContext{}
	}
	change(&c)
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the contexts: %w", err)
	}
	if err := namedfile.Write(path, 0o600, namedfile.Bytes(append(text, '\n'))); err != nil {
		return fmt.Errorf("save the contexts: %w", err)
	}
	p.kept = c
	return nil
}

// lockContexts waits until no other command changes the contexts at path. Closing the result
// releases the lock. The lock is on a file of its own, because each write replaces the contexts.
func lockContexts(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Clean(path+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", lock.Name(), err), lock.Close())
	}
	return lock, nil
}

// ContextOf finds the context that contains all of these servers. Its token must not go to any
// other server.
func (p *Env) ContextOf(servers []string) (LoginContext, error) {
	if p.KeptErr != nil {
		return LoginContext{}, p.KeptErr
	}
	kept := p.kept
	for _, name := range append([]string{kept.Current}, slices.Sorted(maps.Keys(kept.Contexts))...) {
		if c := kept.Contexts[name]; len(servers) > 0 && !slices.ContainsFunc(servers, func(s string) bool { return !slices.Contains(c.Servers, ServerName(s)) }) {
			return c, nil
		}
	}
	return LoginContext{}, nil
}

// ServerName normalizes the URL of a server.
func ServerName(text string) string { return strings.TrimRight(strings.TrimSpace(text), "/") }

// ContextCommand returns the command context. It is here because it works on the saved contexts.
func (p *Env) ContextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "context [NAME]",
		Short: "Show where you are signed in, or switch to another control plane",
		Long: `List the control planes that you signed in to, or choose the one that commands use when
neither --server nor OPRC_SERVER is set. Contexts are stored in ~/.config/oprc-pm. Each
token is sent only to the servers of its own context.`,
		Example: `  oprc-pm context
  oprc-pm context production`,
		Args:      UsageArgs(cobra.MaximumNArgs(1)),
		ValidArgs: slices.Sorted(maps.Keys(p.kept.Contexts)),
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if p.KeptErr != nil {
			return p.KeptErr
		}
		kept := p.kept
		if len(args) == 1 {
			if _, there := kept.Contexts[args[0]]; !there {
				return &exitError{ExitNotFound, fmt.Errorf("there is no context %q: oprc-pm login --context %s --server URL creates it", args[0], shell.Quote(args[0]))}
			}
			return p.KeepContexts(func(c *Contexts) { c.Current = args[0] })
		}
		t := Table{Header: []string{"", "NAME", "SERVERS", "SIGNED IN AS", "ENDS"}}
		for _, name := range slices.Sorted(maps.Keys(kept.Contexts)) {
			c, mark, ends := kept.Contexts[name], "", "-"
			if name == kept.Current {
				mark = "*"
			}
			if c.Token != "" {
				ends = "ended"
				if left := c.ExpiresAt.Sub(p.Now()); left > 0 {
					ends = "in " + HumanDuration(left)
				}
			}
			t.Rows = append(t.Rows, []string{mark, name, strings.Join(c.Servers, ","), c.Principal, ends})
		}
		t.Write(p.Out)
		return nil
	}
	return cmd
}
