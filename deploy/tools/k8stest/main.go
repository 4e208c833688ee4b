// Command k8stest installs the chart in a real Kubernetes cluster, and subjects it, under load, to
// what happens to control planes there. It needs kubectl with access (KUBECONFIG), a cluster of
// three or more machines whose pods are reachable from here, and the image on those machines:
//
//	k8stest -image oprc-pm:VERSION -faults ./node.sh TOP
//
// Everything happens in the namespace oprc-pm, which is deleted before and after the run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := start(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "k8stest:", err)
		os.Exit(1)
	}
}

func start(ctx context.Context) error {
	image := flag.String("image", "", "the `REPOSITORY:TAG` to install")
	faults := flag.String("faults", "", "a `PROGRAM` that is called with kill, start, cut or heal and the name of a machine; without it machines stay well")
	only := flag.String("only", "", "only the cases whose names match this `PATTERN`, and the installation")
	keep := flag.Bool("keep", false, "leave the installation there")
	helm := flag.String("helm", "", "the `PROGRAM` of Helm; without it that is built which the chart is tested with")
	flag.Parse()
	chosen, err := regexp.Compile(*only)
	if err != nil || *image == "" || flag.NArg() != 1 {
		flag.Usage()
		return errors.Join(err, errors.New("an image and the top of the repository are needed"))
	}
	t := &test{top: flag.Arg(0), image: *image, faults: *faults, helm: *helm, clients: newClient()}
	if t.helm == "" {
		if t.helm, err = builtHelm(ctx, t.top); err != nil {
			return err
		}
	}
	if t.dir, err = os.MkdirTemp("", "k8stest-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(t.dir) }() // leftovers are harmless
	if err := t.serveBackups(ctx); err != nil {
		return err
	}
	if !*keep {
		defer t.uninstall(context.WithoutCancel(ctx))
	}
	failed := 0
	if err := t.install(ctx); errors.Is(err, errSlow) {
		failed++
	} else if err != nil {
		return err
	}
	for _, c := range cases {
		if !chosen.MatchString(c.name) || c.faults && t.faults == "" {
			fmt.Printf("%-22s not run\n", c.name)
			continue
		}
		if !t.judge(ctx, c) {
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d cases failed", failed)
	}
	return ctx.Err()
}

// builtHelm builds the release of Helm that go.mod names.
func builtHelm(ctx context.Context, top string) (string, error) {
	command := exec.CommandContext(ctx, "go", "-C", filepath.Join(top, "deploy/tools"), "tool", "-n", "helm")
	command.Stderr = os.Stderr
	path, err := command.Output()
	return strings.TrimSpace(string(path)), err
}

// judge runs a case under load, waits until the control plane is healthy again, and checks the
// outcome against the guarantees.
func (t *test) judge(ctx context.Context, c testCase) bool {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Minute)
	defer cancel()
	if c.before != nil {
		if err := c.before(ctx, t); err != nil {
			fmt.Printf("%-22s FAILED: %v\n", c.name, err)
			return false
		}
	}
	began := time.Now()
	if c.gap == 0 {
		err := c.strike(ctx, t)
		verdict := "ok"
		if err != nil {
			verdict = "FAILED: " + err.Error()
		}
		fmt.Printf("%-22s %4.0fs  %s\n", c.name, time.Since(began).Seconds(), verdict)
		return err == nil
	}
	got, err := t.load(ctx, func() error {
		return errors.Join(c.strike(ctx, t), t.healthy(ctx, c.voters))
	})
	verdict := "ok"
	switch {
	case err != nil:
		verdict = "FAILED: " + err.Error()
	case got.lost > 0:
		verdict = "FAILED: acknowledged writes are lost"
	case got.gap > c.gap:
		verdict = fmt.Sprintf("FAILED: more than %s without a write", c.gap)
	case c.gap < interruption && got.failed > 0:
		verdict = "FAILED: writes failed twice"
	}
	fmt.Printf("%-22s %4.0fs  %5d writes, %d sent again, %d failed twice, %d lost, longest gap %4.1fs  %s\n",
		c.name, time.Since(began).Seconds(), got.writes, got.again, got.failed, got.lost, got.gap.Seconds(), verdict)
	for _, text := range got.failures {
		fmt.Println("   ", text)
	}
	return verdict == "ok"
}
