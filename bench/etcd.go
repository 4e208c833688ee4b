package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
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

// StartEtcd starts an etcd with the given number of members and waits until each is healthy. It
// uses etcd's defaults, except for the database quota, which a long run would reach.
func (h *Host) StartEtcd(ctx context.Context, members int, dir string) (*Local, error) {
	binary, err := FindEtcd(h.EtcdBinary, h.Executable)
	if err != nil {
		return nil, err
	}
	h.Logf("starting an etcd of %s: %s", CountText(members, "member"), binary)
	e := new(Local)
	if err := e.startEtcd(ctx, binary, h.Env, members, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("start an etcd of %d: %w", members, err), e.Close())
	}
	return e, nil
}

func (l *Local) startEtcd(ctx context.Context, binary string, env []string, members int, dir string) error {
	if members < 1 {
		return errors.New("it has no members")
	}
	addrs, err := freeAddrs(2 * members)
	if err != nil {
		return err
	}
	clients, peers := addrs[:members], addrs[members:]
	initial := make([]string, members)
	for i, peer := range peers {
		initial[i] = etcdMemberName(i) + "=http://" + peer
	}
	// A member is healthy only with a quorum, so start all members before waiting for any.
	for i := range members {
		name, client, peer := etcdMemberName(i), "http://"+clients[i], "http://"+peers[i]
		member, err := spawnChild(childConfig{
			name: name, executable: binary, env: env, logFile: filepath.Join(dir, name+".log"), endsBySignal: true,
			args: []string{
				"--name", name,
				"--data-dir", filepath.Join(dir, name),
				"--listen-client-urls", client, "--advertise-client-urls", client,
				"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
				"--initial-cluster", strings.Join(initial, ","), "--initial-cluster-state", "new",
				"--quota-backend-bytes", fmt.Sprint(8 << 30),
				"--log-level", "warn", "--log-outputs", "stderr",
			},
		})
		if err != nil {
			return err
		}
		member.ready.HTTPAddr = clients[i]
		l.nodes = append(l.nodes, member)
	}
	return l.awaitOK(ctx, "/health")
}

func etcdMemberName(i int) string { return fmt.Sprintf("etcd%d", i+1) }
