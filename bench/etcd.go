package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/valyala/fasthttp"
)

// EtcdName is the name of the subject that is an etcd of the same size.
const EtcdName = "etcd"

// etcdBesides is the executable that `make bench-etcd` builds next to ours.
const etcdBesides = "bench-etcd"

// FindEtcd returns an etcd executable: named if it is not empty, or else the one in PATH, or else
// the one next to the program.
func FindEtcd(named, program string) (string, error) {
	if named != "" {
		path, err := exec.LookPath(named)
		if err != nil {
			return "", fmt.Errorf("find etcd: %w", err)
		}
		return path, nil
	}
	if path, err := exec.LookPath("etcd"); err == nil {
		return path, nil
	}
	if path, err := exec.LookPath(filepath.Join(filepath.Dir(program), etcdBesides)); err == nil {
		return path, nil
	}
	return "", errors.New("find etcd: there is none in PATH; install it, name it with --etcd-binary FILE or OPRC_ETCD_BINARY, " +
		"or build it from the sources of this program with: make bench-etcd")
}

// LocalEtcd is an etcd cluster on loopback. Each member is a child process of the harness.
type LocalEtcd struct {
	members []*etcdMember
}

type etcdMember struct {
	*child
	client, peer string
}

// startEtcd starts an etcd with the given number of members and waits until each is healthy. It
// uses etcd's defaults, except for the database quota, which a long run would reach.
func (h *Host) startEtcd(ctx context.Context, members int, dir string) (*LocalEtcd, error) {
	binary, err := FindEtcd(h.EtcdBinary, h.Executable)
	if err != nil {
		return nil, err
	}
	h.progress("starting an etcd of %s: %s", countText(members, "member"), binary)
	e := new(LocalEtcd)
	if err := e.start(ctx, binary, h.Env, members, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("start an etcd of %d: %w", members, err), e.Close())
	}
	return e, nil
}

func (e *LocalEtcd) start(ctx context.Context, binary string, env []string, members int, dir string) error {
	if members < 1 {
		return errors.New("it has no members")
	}
	addrs, err := freeAddrs(2 * members)
	if err != nil {
		return err
	}
	initial := make([]string, members)
	for i := range members {
		initial[i] = etcdMemberName(i) + "=http://" + addrs[2*i+1]
	}
	// A member is healthy only with a quorum, so start all members before waiting for any.
	for i := range members {
		m := &etcdMember{client: addrs[2*i], peer: addrs[2*i+1]}
		if m.child, err = spawnChild(m.config(binary, env, etcdMemberName(i), filepath.Join(dir, etcdMemberName(i)), strings.Join(initial, ","))); err != nil {
			return err
		}
		e.members = append(e.members, m)
	}
	for _, m := range e.members {
		if err := m.poll(ctx, "become healthy", func() (bool, error) { return m.healthy(ctx), nil }); err != nil {
			return fmt.Errorf("%s: %w", m.cfg.name, err)
		}
	}
	return nil
}

func etcdMemberName(i int) string { return fmt.Sprintf("etcd%d", i+1) }

func (m *etcdMember) config(binary string, env []string, name, dir, initial string) childConfig {
	client, peer := "http://"+m.client, "http://"+m.peer
	return childConfig{
		name: name, executable: binary, env: env, logFile: dir + ".log",
		args: []string{
			"--name", name,
			"--data-dir", dir,
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", initial, "--initial-cluster-state", "new",
			"--quota-backend-bytes", fmt.Sprint(8 << 30),
			"--log-level", "warn", "--log-outputs", "stderr",
		},
	}
}

func (m *etcdMember) healthy(ctx context.Context) bool {
	c := newConnection(m.client, readyTimeout)
	defer c.close()
	_, err := c.call(ctx, fasthttp.MethodGet, "/health", nil)
	return err == nil
}

// Addrs are the client addresses of the members.
func (e *LocalEtcd) Addrs() []string {
	addrs := make([]string, len(e.members))
	for i, m := range e.members {
		addrs[i] = m.client
	}
	return addrs
}

// Processes returns the members' processes.
func (e *LocalEtcd) Processes() []Process {
	processes := make([]Process, len(e.members))
	for i, m := range e.members {
		processes[i] = m.process()
		processes[i].MetricsAddr = m.client
	}
	return processes
}

// Close stops all members at once and waits for them. It may be called more than
// once.
func (e *LocalEtcd) Close() error {
	errs := make([]error, len(e.members))
	var group sync.WaitGroup
	for i, m := range e.members {
		group.Go(func() { errs[i] = m.stopEtcd() })
	}
	group.Wait()
	return errors.Join(errs...)
}

// stopEtcd is like stop, for a program that exits by re-raising the signal that it received.
func (m *etcdMember) stopEtcd() error {
	err := m.stop()
	var ended *exec.ExitError
	if errors.As(err, &ended) && ended.ProcessState != nil && endedBySignal(ended.ProcessState) {
		return nil
	}
	return err
}

// endedBySignal reports whether a process was terminated by the signal for a graceful stop.
func endedBySignal(state *os.ProcessState) bool {
	return strings.HasPrefix(state.String(), "signal: terminated")
}
