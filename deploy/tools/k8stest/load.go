package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// outcome is what clients saw.
type outcome struct {
	writes, again, failed, lost int
	// gap is the longest time between two successful writes.
	gap      time.Duration
	failures []string
}

// writers write ten documents a second each.
const (
	writers = 2
	pause   = 100 * time.Millisecond
	// shown limits the number of failures that are printed.
	shown = 5
)

// client writes to the nodes that Kubernetes lists as the Service's endpoints.
type client struct {
	http *http.Client

	mu sync.Mutex // guards the fields below
	// token is sent over HTTPS. If it is empty, the client uses neither a token nor HTTPS.
	token     string
	roots     *x509.CertPool
	endpoints []string
	last      time.Time
	acked     []string
	outcome
}

func newClient() *client {
	c := &client{}
	c.http = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{
		MinVersion: tls.VersionTLS12,
		// The authority may change, so look it up for each connection.
		InsecureSkipVerify: true, VerifyConnection: c.verify, //nolint:gosec // verify does it.
	}}}
	return c
}

// verify does what the library would do by itself for a fixed authority.
func (c *client) verify(state tls.ConnectionState) error {
	between := x509.NewCertPool()
	for _, certificate := range state.PeerCertificates[1:] {
		between.AddCert(certificate)
	}
	c.mu.Lock()
	roots := c.roots
	c.mu.Unlock()
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: "oprc-pm." + namespace + ".svc"})
	return err
}

// become sets the client's token and trusted authority, or clears both.
func (c *client) become(token, authority string) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token, c.roots = token, roots
}

// load writes while happens runs, and then reads back all acknowledged writes.
func (t *test) load(ctx context.Context, happens func() error) (outcome, error) {
	c := t.clients
	c.last, c.acked, c.outcome = time.Now(), nil, outcome{}
	c.mu.Lock()
	c.endpoints = nil // the previous case's endpoints may belong to a deleted installation
	c.mu.Unlock()
	defer c.http.CloseIdleConnections()
	watching, unwatch := context.WithCancel(ctx)
	watched := make(chan error, 1)
	go func() { watched <- c.watch(watching) }()
	writing, stop := context.WithCancel(ctx)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() { c.write(writing) })
	}
	err := happens()
	stop()
	all.Wait()
	c.gap = max(c.gap, time.Since(c.last))
	for _, name := range c.acked {
		if failure := c.read(ctx, name); failure != "" {
			c.lost++
			c.failures = append(c.failures, name+": "+failure)
		}
	}
	unwatch()
	if err := <-watched; err == nil { // it returns an error because it was told to stop
		c.failures = append(c.failures, "watch: it ended by itself")
	}
	if len(c.failures) > shown {
		c.failures = c.failures[:shown]
	}
	if c.writes == 0 {
		err = errors.Join(err, errors.New("nothing was written"))
	}
	return c.outcome, err
}

// watch tracks the addresses of the ready nodes.
func (c *client) watch(ctx context.Context) error {
	command := exec.CommandContext(ctx, "kubectl", "-n", namespace, "get", "endpointslices", "-l", "kubernetes.io/service-name=oprc-pm", "--watch", "--output-watch-events", "-o", "json")
	out, err := command.StdoutPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	changes := json.NewDecoder(out)
	slices := map[string][]string{} // a change of ports creates a new slice
	for {
		var change struct {
			Type   string
			Object struct {
				Metadata  struct{ Name string }
				Endpoints []struct {
					Addresses  []string
					Conditions struct{ Ready bool }
				}
			}
		}
		if err := changes.Decode(&change); err != nil {
			return errors.Join(err, command.Wait())
		}
		name := change.Object.Metadata.Name
		slices[name] = nil
		if change.Type != "DELETED" {
			for _, e := range change.Object.Endpoints {
				if e.Conditions.Ready {
					slices[name] = append(slices[name], e.Addresses...)
				}
			}
		}
		var ready []string
		for _, addresses := range slices {
			ready = append(ready, addresses...)
		}
		c.mu.Lock()
		c.endpoints = ready
		c.mu.Unlock()
	}
}

// patience is how long a document may be unreadable before it counts as lost.
const patience = 30 * time.Second

// read reads a document, and returns the last failure if that does not succeed.
func (c *client) read(ctx context.Context, name string) (failure string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		if failure = c.twice(ctx, http.MethodGet, name, c.ready()); failure == "" || strings.HasPrefix(failure, "404") {
			return failure
		}
		select {
		case <-ctx.Done():
			return failure
		case <-tick.C:
		}
	}
}

// ready returns the addresses of the ready nodes.
func (c *client) ready() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints
}

func (c *client) write(ctx context.Context) {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		endpoints := c.ready()
		if len(endpoints) == 0 {
			continue // this shows up in the gap
		}
		name := fmt.Sprintf("k8stest-%016x", rand.Uint64()) //nolint:gosec // A name, no secret.
		// A request in flight when the load ends still gets its response.
		failure := c.twice(context.WithoutCancel(ctx), http.MethodPut, name, endpoints)
		c.mu.Lock()
		c.writes++
		if failure == "" {
			c.acked = append(c.acked, name)
			c.gap = max(c.gap, time.Since(c.last))
			c.last = time.Now()
		} else {
			c.failed++
			c.failures = append(c.failures, time.Now().Format(time.TimeOnly)+" "+failure)
		}
		c.mu.Unlock()
	}
}

// twice sends a request to a node and, if that fails, once more to another one. It returns the
// second failure.
func (c *client) twice(ctx context.Context, method, name string, endpoints []string) string {
	if len(endpoints) == 0 {
		return "no node is ready"
	}
	first := rand.IntN(len(endpoints)) //nolint:gosec // A turn, no secret.
	failure := c.once(ctx, method, name, endpoints[first])
	if failure == "" {
		return ""
	}
	if method == http.MethodPut {
		c.mu.Lock()
		c.again++
		c.mu.Unlock()
	}
	return c.once(ctx, method, name, endpoints[(first+1)%len(endpoints)])
}

func (c *client) once(ctx context.Context, method, name, address string) string {
	body := ""
	if method == http.MethodPut {
		body = fmt.Sprintf(`{"name":%q,"classes":[],"functions":[]}`, name)
	}
	c.mu.Lock()
	token := c.token
	c.mu.Unlock()
	base := "http://" + address + ":8080"
	if token != "" {
		base = "https://" + address + ":8443"
	}
	r, err := http.NewRequestWithContext(ctx, method, base+"/api/v1/packages/"+name, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, 1<<16))
	if err != nil || answer.StatusCode >= http.StatusMultipleChoices {
		return fmt.Sprintf("%s: %.300s %v", answer.Status, text, err)
	}
	return ""
}
