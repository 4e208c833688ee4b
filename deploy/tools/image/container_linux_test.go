package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const aPackage = `{"name":"shop","classes":[],"functions":[]}`

// TestServes: as its user, on a read-only root, with the image's own command.
func TestServes(t *testing.T) {
	t.Parallel()
	image := load(t, "oprc-pm.tar")
	config := configOf(t, image)
	got := container{
		Root: rootOf(t, image), Command: config.Cmd, Env: config.Env, Dir: config.WorkingDir, ReadOnly: true, Data: t.TempDir(),
		Requests: []request{
			{"GET", "http://127.0.0.1:8080/readyz", ""},
			{"POST", "http://127.0.0.1:8080/api/v1/packages", aPackage},
			{"GET", "http://127.0.0.1:8080/api/v1/packages/shop", ""},
		},
	}.run(t)
	if got.Exit != 0 || !strings.Contains(got.Answers[2], `"shop"`) {
		t.Errorf("exit code %d, answers %q\n%s", got.Exit, got.Answers, got.Log)
	}
}

// TestServesTheFieldsChart: with the variables that the chart of the platform's own package manager
// gives it by default, and nothing else, the image serves on the port that the chart probes.
func TestServesTheFieldsChart(t *testing.T) {
	t.Parallel()
	image := load(t, "oprc-pm-field.tar")
	config := configOf(t, image)
	chart := []string{
		"SERVER_HOST=0.0.0.0", "SERVER_PORT=8080", "STORAGE_TYPE=memory",
		"CRM_DEFAULT_URL=http://oprc-crm:8088", "CRM_DEFAULT_TIMEOUT=30", "CRM_DEFAULT_RETRY_ATTEMPTS=3",
		"CRM_HEALTH_CHECK_INTERVAL=60", "CRM_HEALTH_CACHE_TTL=15",
		"CRM_CIRCUIT_BREAKER_FAILURE_THRESHOLD=5", "CRM_CIRCUIT_BREAKER_TIMEOUT=60",
		"DEPLOY_MAX_RETRIES=2", "DEPLOY_ROLLBACK_ON_PARTIAL=false", "PACKAGE_DELETE_CASCADE=false",
		"OPRC_ARTIFACT_DIR=/data/wasm-modules", "TRACING_ENABLED=true",
		"RUST_LOG=info,otel::tracing=trace", "LOG_FORMAT=plain",
		// What Kubernetes adds for the Service of a release named server.
		"SERVER_SERVICE_HOST=10.96.0.7", "SERVER_PORT_8080_TCP=tcp://10.96.0.7:8080",
	}
	got := container{
		Root: rootOf(t, image), Command: config.Cmd, Env: variables(config.Env, chart), Dir: config.WorkingDir,
		Requests: []request{{"GET", "http://127.0.0.1:8080/health", ""}, {"POST", "http://127.0.0.1:8080/api/v1/packages", aPackage}},
	}.run(t)
	if got.Exit != 0 || !strings.Contains(got.Log, "TRACING_ENABLED") || strings.Contains(got.Log, "OPRC_COMMAND") {
		t.Errorf("exit code %d\n%s", got.Exit, got.Log)
	}
}

// A container is the smallest that keeps an image's promises: its own files, network and user,
// no rights beyond that user's, and a read-only root if wanted.
type container struct {
	Root     string
	Command  []string
	Env      []string
	Dir      string
	ReadOnly bool
	// Data, if not "", is mounted at /data.
	Data string
	// Requests are sent one after the other; each is repeated until it succeeds.
	Requests []request
}

type request struct{ Method, URL, Body string }

// A report is what became of a container.
type report struct {
	Answers []string
	// Exit is the code with which the program ended after SIGTERM.
	Exit int
	Log  string
	Err  string
}

const insideVariable = "OPRC_TEST_CONTAINER"

// A container's first process is this program, which needs no images.
func init() {
	if os.Getenv(insideVariable) != "" {
		os.Exit(inside())
	}
}

// run starts this program again in namespaces of its own, where the user is the image's.
func (c container) run(t *testing.T) report {
	t.Helper()
	wanted, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, errOut bytes.Buffer
	helper := exec.CommandContext(t.Context(), self)
	helper.Env = []string{insideVariable + "=" + string(wanted)}
	helper.Stdout, helper.Stderr = &out, &errOut
	helper.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: userID, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: userID, HostID: os.Getgid(), Size: 1}},
		AmbientCaps: []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SYS_CHROOT, unix.CAP_NET_ADMIN},
		Pdeathsig:   syscall.SIGKILL,
	}
	if err := helper.Run(); err != nil {
		t.Fatalf("%v\n%s", err, &errOut)
	}
	var r report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatalf("%v: %s", err, &out)
	}
	if r.Err != "" {
		t.Fatalf("%s\n%s", r.Err, r.Log)
	}
	return r
}

// inside is the other side of run.
func inside() int {
	var c container
	err := json.Unmarshal([]byte(os.Getenv(insideVariable)), &c)
	var r report
	if err == nil {
		r, err = c.serve()
	}
	if err != nil {
		r.Err = err.Error()
	}
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		return 1
	}
	return 0
}

func (c container) serve() (r report, err error) {
	if err := errors.Join(c.mounts(), loopback()); err != nil {
		return r, err
	}
	program, err := c.find(c.Command[0])
	if err != nil {
		return r, err
	}
	// The program gets none of the privileges that set up its container. Privileges are per thread.
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return r, fmt.Errorf("give rights up: %w", err)
	}
	var log bytes.Buffer
	command := &exec.Cmd{Path: program, Args: c.Command, Env: c.Env, Dir: c.Dir, Stdout: &log, Stderr: &log,
		SysProcAttr: &syscall.SysProcAttr{Chroot: c.Root, Pdeathsig: syscall.SIGKILL}}
	if err := command.Start(); err != nil {
		return r, fmt.Errorf("start: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	for _, q := range c.Requests {
		answer, err := q.send(ended)
		if err != nil {
			_ = command.Process.Kill()
			err = errors.Join(err, <-ended)
			r.Log = log.String()
			return r, err
		}
		r.Answers = append(r.Answers, answer)
	}
	if err := command.Process.Signal(syscall.SIGTERM); err != nil {
		return r, err
	}
	if err := <-ended; command.ProcessState == nil {
		return r, err
	}
	r.Exit, r.Log = command.ProcessState.ExitCode(), log.String()
	return r, nil
}

// mounts gives the root what container engines do, and takes the right to write to it away.
func (c container) mounts() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("keep mounts to ourselves: %w", err)
	}
	bind := func(from, to string) error {
		if err := os.MkdirAll(to, 0o755); err != nil {
			return err
		}
		if err := unix.Mount(from, to, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
			return fmt.Errorf("mount %s: %w", to, err)
		}
		return nil
	}
	if err := errors.Join(bind(c.Root, c.Root), bind("/proc", filepath.Join(c.Root, "proc"))); err != nil {
		return err
	}
	if c.Data != "" {
		if err := bind(c.Data, filepath.Join(c.Root, "data")); err != nil {
			return err
		}
	}
	if !c.ReadOnly {
		return nil
	}
	// Keep the restrictions that the file system already has.
	var fs unix.Statfs_t
	if err := unix.Statfs(c.Root, &fs); err != nil {
		return err
	}
	flags := uintptr(fs.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC)
	if err := unix.Mount("", c.Root, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY|flags, ""); err != nil {
		return fmt.Errorf("make the root read-only: %w", err)
	}
	if err := os.WriteFile(filepath.Join(c.Root, "tmp", "x"), nil, 0o600); !errors.Is(err, unix.EROFS) {
		return fmt.Errorf("the root is not read-only: %w", err)
	}
	return nil
}

// loopback brings up the only network there is.
func loopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, lo); err != nil {
		return fmt.Errorf("bring the network up: %w", err)
	}
	return nil
}

// find looks a program up in the container's PATH.
func (c container) find(name string) (string, error) {
	for _, v := range c.Env {
		path, ok := strings.CutPrefix(v, "PATH=")
		for _, dir := range filepath.SplitList(path) {
			if _, err := os.Stat(filepath.Join(c.Root, dir, name)); ok && err == nil {
				return filepath.Join(dir, name), nil
			}
		}
	}
	return "", fmt.Errorf("%s is not in the container's PATH", name)
}

// send repeats a request until it succeeds or the program ends, for 30 seconds at most.
func (q request) send(ended chan error) (string, error) {
	deadline, again := time.After(30*time.Second), time.NewTicker(50*time.Millisecond)
	defer again.Stop()
	for {
		answer, err := q.once()
		if err == nil {
			return answer, nil
		}
		select {
		case status := <-ended:
			ended <- status
			return "", fmt.Errorf("the program ended: %w", status)
		case <-deadline:
			return "", err
		case <-again.C:
		}
	}
}

func (q request) once() (string, error) {
	r, err := http.NewRequest(q.Method, q.URL, strings.NewReader(q.Body))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/json")
	client := &http.Client{Timeout: 5 * time.Second}
	answer, err := client.Do(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", q.Method, q.URL, answer.Status, body)
	}
	return string(body), err
}

// variables makes the environment of a container from that of its image and of its pod.
func variables(image, pod []string) []string {
	names := map[string]bool{}
	for _, v := range pod {
		names[v[:strings.Index(v, "=")]] = true
	}
	all := append([]string{}, pod...)
	for _, v := range image {
		if !names[v[:strings.Index(v, "=")]] {
			all = append(all, v)
		}
	}
	return all
}
