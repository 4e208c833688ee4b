package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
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

// contexts are the control planes that the user signed in to, with their tokens. They are stored in
// a file that only the user can read.
type contexts struct {
	// Current is the context that commands use if no server is given.
	Current  string                  `json:"current"`
	Contexts map[string]loginContext `json:"contexts"`
}

// loginContext is one control plane.
type loginContext struct {
	Servers []string `json:"servers"`
	CAFile  string   `json:"ca_file,omitempty"`
	// Token is sent only to these servers.
	Token     string    `json:"token,omitempty"`
	Principal string    `json:"principal,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
}

// contextsFile returns the path of the contexts file, or "" if there is no place for it.
func (p *program) contextsFile() string {
	dir := p.getenv("XDG_CONFIG_HOME")
	if dir == "" {
		home := p.getenv("HOME")
		if home == "" {
			return ""
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "oprc-pm", "contexts.json")
}

func readContexts(path string) (c contexts, err error) {
	if path == "" {
		return c, nil
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return c, nil // a user who can't read the file has no contexts
	}
	if err != nil {
		return c, usagef("the contexts cannot be read: %v", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return c, usagef("others can read the tokens in %s: chmod 600 %[1]s, and sign in again", path)
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return c, usagef("the contexts in %s cannot be read: %v; delete the file and run oprc-pm login again", path, err)
	}
	return c, nil
}

// keepContexts applies change to the contexts and saves them. It reads the file again, under a
// lock, because other commands may have written it since this one started.
func (p *program) keepContexts(change func(c *contexts)) error {
	if p.keptErr != nil {
		return p.keptErr
	}
	path := p.contextsFile()
	if path == "" {
		return usagef("there is no folder to save the login in: set HOME or XDG_CONFIG_HOME")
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
		c.Contexts = map[string]loginContext{}
	}
	change(&c)
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the contexts: %w", err)
	}
	if err := namedfile.Write(path, 0o600, func(w io.Writer) error { _, err := w.Write(append(text, '\n')); return err }); err != nil {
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

// contextOf finds the context that contains all of these servers. Its token must not go to any
// other server.
func (p *program) contextOf(servers []string) (loginContext, error) {
	if p.keptErr != nil {
		return loginContext{}, p.keptErr
	}
	kept := p.kept
	for _, name := range append([]string{kept.Current}, slices.Sorted(maps.Keys(kept.Contexts))...) {
		if c := kept.Contexts[name]; len(servers) > 0 && !slices.ContainsFunc(servers, func(s string) bool { return !slices.Contains(c.Servers, serverName(s)) }) {
			return c, nil
		}
	}
	return loginContext{}, nil
}

// serverName normalizes the URL of a server.
func serverName(text string) string { return strings.TrimRight(strings.TrimSpace(text), "/") }

func (p *program) contextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "context [NAME]",
		Short: "Show where you are signed in, or switch to another control plane",
		Long: `List the control planes that you signed in to, or choose the one that commands use when
neither --server nor OPRC_SERVER is set. Contexts are stored in ~/.config/oprc-pm. Each
token is sent only to the servers of its own context.`,
		Example: `  oprc-pm context
  oprc-pm context production`,
		Args: usageArgs(cobra.MaximumNArgs(1)),
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if p.keptErr != nil {
			return p.keptErr
		}
		kept := p.kept
		if len(args) == 1 {
			if _, there := kept.Contexts[args[0]]; !there {
				return &exitError{exitNotFound, fmt.Errorf("there is no context %q: oprc-pm login --context %s --server URL creates it", args[0], shell.Quote(args[0]))}
			}
			return p.keepContexts(func(c *contexts) { c.Current = args[0] })
		}
		t := table{header: []string{"", "NAME", "SERVERS", "SIGNED IN AS", "ENDS"}}
		for _, name := range slices.Sorted(maps.Keys(kept.Contexts)) {
			c, mark, ends := kept.Contexts[name], "", "-"
			if name == kept.Current {
				mark = "*"
			}
			if c.Token != "" {
				ends = "ended"
				if left := c.ExpiresAt.Sub(p.now()); left > 0 {
					ends = "in " + humanDuration(left)
				}
			}
			t.rows = append(t.rows, []string{mark, name, strings.Join(c.Servers, ","), c.Principal, ends})
		}
		t.write(p.out)
		return nil
	}
	return cmd
}
