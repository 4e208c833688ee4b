package suite

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// work is one thing that a user does, through the command line, REST or the Go client.
type work struct {
	name string
	// changes means that the work changes the state, so that it can't be repeated.
	changes bool
	run     func(ctx context.Context, b *widthBed) error
}

// catalogueWork returns what is done with many packages, in order.
func catalogueWork() []work {
	all := []work{
		differing("plan -f " + catalogueFile).as("new"),
		restPost("apply?dry_run=true", catalogueFile).as("new"),
		command("apply -f " + catalogueFile + " --wait=10m").as("new").once(),
		command("apply -f " + catalogueFile).as("unchanged"),
		restPost("apply", catalogueFile).as("unchanged"),
		goApply("Apply", catalogueFile, (*client.Client).Apply).as("unchanged"),
		command("plan -f " + catalogueFile).as("unchanged"),
		command("diff -f " + catalogueFile).as("unchanged"),
		differing("plan -f " + changedFile),
		differing("diff -f " + changedFile),
		goApply("PlanApply", changedFile, (*client.Client).PlanApply),
		command("export"),
	}
	for _, what := range []string{"packages", "deployments", "deployments -o yaml", "classes", "functions", "units", "units --cluster " + firstCluster, "records", "events"} {
		all = append(all, command("get "+what))
	}
	for _, path := range []string{
		"packages", "deployments", "deployments?view=summary", "classes", "functions", "runtime-states", "units", "deployment-records",
		"deployment-records?limit=10", "clusters/" + firstCluster + "/units", "topology", "summary",
	} {
		all = append(all, restGet(path))
	}
	return append(all,
		goList("Packages.List", func(ctx context.Context, c *client.Client) iter.Seq2[model.Package, error] {
			return c.Packages.List(ctx, client.PackageFilter{})
		}),
		goList("Deployments.List", func(ctx context.Context, c *client.Client) iter.Seq2[model.Deployment, error] {
			return c.Deployments.List(ctx, client.DeploymentFilter{})
		}),
		goList("Records.List", func(ctx context.Context, c *client.Client) iter.Seq2[model.DeploymentRecord, error] {
			return c.Records.List(ctx, client.RecordFilter{})
		}),
		command("apply -f "+changedFile+" --wait=10m").once(),
		command("delete -f "+catalogueFile+" --yes --wait=10m").once(),
		restPost("apply", catalogueFile).as("new").once(),
	)
}

// fleetWork returns what is done with one class at many sites, in order.
func fleetWork() []work {
	const release = "apply -f " + releaseFile + " -f " + devFile
	return []work{
		differing("plan -f " + releaseFile + " -f " + prodFile),
		command(release + " -f " + prodFile + " --version 1.0.0 --wait=10m").once(),
		command(release + " --version 1.1.0 --image till:2 --wait=10m").once(),
		command("promote till --from dev --to prod --wait=10m").once(),
		command("rollout status prod"),
		command("get clusters"),
		command("get units"),
		command("get records"),
		command("describe deployment prod"),
		command("tree deployment prod"),
		command("export"),
		restGet("clusters"),
		restGet("deployments/prod/units"),
		restGet("deployments/prod/plan"),
		restGet("deployment-records?limit=10"),
		goList("Clusters.List", func(ctx context.Context, c *client.Client) iter.Seq2[model.ClusterInfo, error] {
			return c.Clusters.List(ctx)
		}),
		command(release + " --version 1.2.0 --image till:3 --wait=10m").once(),
		{name: "Go client, Packages.Promote", changes: true, run: func(ctx context.Context, b *widthBed) error {
			_, err := b.api.Packages.Promote(ctx, "till", model.Promotion{From: []string{"dev"}, To: []string{"prod"}})
			return err
		}},
		command("rollout undo prod --wait=10m").once(),
		command("delete deployment prod --yes --wait=10m").once(),
	}
}

// as tells work apart from the same work on another state.
func (w work) as(state string) work {
	w.name += ", " + state
	return w
}

// once marks work that changes the state.
func (w work) once() work {
	w.changes = true
	return w
}

func command(line string) work { return commandWith(0, line) }

// differing is a command that exits with 1, because it finds a difference.
func differing(line string) work { return commandWith(1, line) }

func commandWith(exitCode int, line string) work {
	return work{name: line, run: func(ctx context.Context, b *widthBed) error {
		cpu, err := b.command(ctx, exitCode, strings.Fields(line)...)
		b.commandCPU += cpu
		return err
	}}
}

func restGet(path string) work {
	return work{name: "GET /" + path, run: func(ctx context.Context, b *widthBed) error {
		return b.request(ctx, http.MethodGet, path, http.NoBody)
	}}
}

func restPost(path, file string) work {
	return work{name: "POST /" + path, run: func(ctx context.Context, b *widthBed) error {
		body, err := os.ReadFile(filepath.Join(b.Dir, file))
		if err != nil {
			return err
		}
		return b.request(ctx, http.MethodPost, path, bytes.NewReader(body))
	}}
}

// request sends YAML to the API, and reads the whole answer.
func (b *widthBed) request(ctx context.Context, method, path string, body io.Reader) error {
	request, err := http.NewRequestWithContext(ctx, method, b.server()+"/api/v1/"+path, body)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/yaml")
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // the status is the error
		return errors.Join(bench.Wrongf(method+" "+path, "status %d: %s", response.StatusCode, bench.Excerpt(text)), response.Body.Close())
	}
	_, err = io.Copy(io.Discard, response.Body)
	return errors.Join(err, response.Body.Close())
}

func goApply(name, file string, apply func(*client.Client, context.Context, []byte, ...client.Option) (client.Applied, error)) work {
	return work{name: "Go client, " + name, run: func(ctx context.Context, b *widthBed) error {
		text, err := os.ReadFile(filepath.Join(b.Dir, file))
		if err != nil {
			return err
		}
		_, err = apply(b.api, ctx, text)
		return err
	}}
}

func goList[T any](name string, list func(context.Context, *client.Client) iter.Seq2[T, error]) work {
	return work{name: "Go client, " + name, run: func(ctx context.Context, b *widthBed) error {
		isEmpty := true
		for _, err := range list(ctx, b.api) {
			if err != nil {
				return err
			}
			isEmpty = false
		}
		if isEmpty {
			return bench.Wrongf(name, "the list is empty")
		}
		return nil
	}}
}
