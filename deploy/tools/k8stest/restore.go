package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

const bucket = "backups"

// serveBackups starts a backup store that outlives every installation, and records the address at
// which pods reach it.
func (t *test) serveBackups(ctx context.Context) error {
	machine, err := t.output(ctx, "get", "nodes", "-o", `jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}`)
	if err != nil {
		return err
	}
	// Nothing is sent. This only finds out which local address routes there.
	route, err := (&net.Dialer{}).DialContext(ctx, "udp", net.JoinHostPort(machine, "9"))
	if err != nil {
		return err
	}
	host, _, err := net.SplitHostPort(route.LocalAddr().String())
	if err := errors.Join(err, route.Close()); err != nil {
		return err
	}
	backend := s3mem.New()
	if err := backend.CreateBucket(bucket); err != nil {
		return err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return err
	}
	t.backups = listener.Addr().String()
	server := &http.Server{Handler: gofakes3.New(backend).Server(), ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { _ = server.Close() }) // the test is over
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Println("the store for backups:", err)
		}
	}()
	return nil
}

// shop is a class that runs in the cluster. %[1]s distinguishes one version and deployment from the
// next.
const shop = `name: shop
classes: [{key: Cart, function_bindings: [{name: add, function_key: add, access_modifier: PUBLIC, stateless: true}]}]
functions: [{key: add, function_type: CUSTOM, provision_config: {container_image: "example.com/add:1"}, config: {STEP: "%[1]s"}}]
deployments: [{key: cart-%[1]s, package_name: shop, class_key: Cart, target_envs: [sim]}]
`

// restore creates a backup, deletes everything except the cluster's runtime manager, and reinstalls
// from the backup. Afterwards the documents must be the same, the tokens must work, and the cluster
// must accept a change, although it refuses any control plane that looks older than the previous
// one.
func restore(ctx context.Context, t *test) error {
	if _, err := t.inside(ctx, fmt.Sprintf(shop, "1"), "apply", "-f", "-", "--wait=60s"); err != nil {
		return err
	}
	before, err := t.documents(ctx)
	if err != nil {
		return err
	}
	if _, err := t.inside(ctx, "", "cluster", "snapshot", "run"); err != nil {
		return err
	}
	if _, err := run(ctx, "", t.helm, "uninstall", "oprc-pm", "--wait"); err != nil {
		return err
	}
	if err := errors.Join(
		t.kubectl(ctx, "wait", "--for=delete", "pod", "-l", "app.kubernetes.io/component=node", "--timeout=2m"),
		t.kubectl(ctx, "delete", "pvc", "--all"),
		t.kubectl(ctx, "delete", "secret/oprc-pm-authorities", "secret/oprc-pm-nodes", "secret/oprc-pm-api", "secret/oprc-pm-gossip", "configmap/oprc-pm-ca"),
	); err != nil {
		return err
	}
	if err := errors.Join(t.apply(ctx, "backup.restoreIfEmpty=true"), t.healthy(ctx, 3)); err != nil {
		return err
	}
	after, err := t.documents(ctx)
	if err != nil {
		return err
	}
	if before != after {
		return fmt.Errorf("the documents are not the same: %d bytes before, %d after", len(before), len(after))
	}
	authority, err := t.authority(ctx)
	if err != nil {
		return err
	}
	t.clients.become(t.clients.token, authority)
	_, err = t.inside(ctx, fmt.Sprintf(shop, "2"), "apply", "-f", "-", "--wait=60s")
	return err
}

// documents returns all documents that users have stored. It drops the text before the first one,
// which names the control plane and changes with a restore.
func (t *test) documents(ctx context.Context) (string, error) {
	all, err := t.inside(ctx, "", "export")
	_, documents, found := strings.Cut(all, "\n---\n")
	if err == nil && !found {
		err = fmt.Errorf("there are no documents: %s", all)
	}
	return documents, err
}
