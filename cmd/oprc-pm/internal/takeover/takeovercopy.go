package takeover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

func (p commands) takeoverCopyCommand() *cobra.Command {
	var file, from, to, artifacts string
	cmd := &cobra.Command{
		Use:   "copy",
		Short: "Save the data that the legacy package manager would lose when it stops",
		Long: `Save the data that the legacy package manager would lose when it stops.

The command reads its in-memory state (packages, deployments and the ids of their units)
from its API. It writes that state to the etcd in the settings, in the legacy format.
Keys that already exist are not changed.

With --artifacts the command instead copies the modules that were built from scripts.
First save them to a folder with --from. Later upload them to a node with --to, so that
units can fetch them there when they restart.`,
		Example: `  oprc-pm takeover copy --from http://oprc-pm:8080
  oprc-pm takeover copy --from http://oprc-pm:8080 --artifacts saved
  oprc-pm takeover copy --artifacts saved --to http://oprc-pm:8080`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case artifacts == "" && from != "" && to == "":
				return p.copyDocuments(cmd.Context(), file, from)
			case artifacts != "" && from != "" && to == "":
				return p.saveModules(cmd.Context(), from, artifacts)
			case artifacts != "" && from == "" && to != "":
				return p.loadModules(cmd.Context(), artifacts, to)
			}
			return cli.Usagef("give --from, or --artifacts with either --from or --to")
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "`FILE` with the nodes' settings")
	cmd.Flags().StringVar(&from, "from", "", "`URL` of the legacy package manager")
	cmd.Flags().StringVar(&artifacts, "artifacts", "", "`FOLDER` for modules")
	cmd.Flags().StringVar(&to, "to", "", "`URL` of the node to upload the modules to (token: OPRC_TOKEN)")
	return cmd
}

// copyDocuments copies packages, deployments and mappings from an API to etcd.
func (p commands) copyDocuments(ctx context.Context, file, from string) error {
	_, ec, err := p.takeoverConfig(file)
	if err != nil {
		return err
	}
	c, err := client.New(client.Config{Servers: []string{from}, Timeout: time.Minute})
	if err != nil {
		return cli.Usagef("--from: %v", err)
	}
	defer c.Close()
	documents, counts := map[string][]byte{}, map[string]int{}
	for collection, prefix := range map[string]string{client.Packages: storage.PackagePrefix, client.Deployments: storage.DeploymentPrefix} {
		list, err := c.ListRaw(ctx, client.APIPath(collection), nil, 0)
		if err != nil {
			return fmt.Errorf("read its %s: %w", collection, err)
		}
		for _, document := range list.Items {
			var named struct{ Name, Key string }
			if err := json.Unmarshal(document, &named); err != nil {
				return fmt.Errorf("read its %s: %w", collection, err)
			}
			name := named.Name + named.Key
			if name == "" || strings.Contains(name, "/") {
				return fmt.Errorf("one of its %s is called %q: rename it there", collection, name)
			}
			documents[prefix+name] = document
			counts[collection]++
			if collection != client.Deployments {
				continue
			}
			mapped, err := client.Get[struct {
				Units map[string]string `json:"cluster_ids"`
			}](ctx, c, client.APIPath(client.Deployments, name, "cluster-mappings"), nil)
			if err != nil {
				return fmt.Errorf("read the units of deployment %s: %w", name, err)
			}
			for cluster, unit := range mapped.Units {
				documents[etcd.MappingKey(name, cluster)] = []byte(unit)
				counts["units"]++
			}
		}
	}
	others, err := etcd.CopyLegacy(ctx, ec, documents)
	if err != nil {
		return fmt.Errorf("takeover copy: %w", err)
	}
	p.Printf("%d packages, %d deployments and the ids of %d units are in etcd\n", counts[client.Packages], counts[client.Deployments], counts["units"])
	if len(others) > 0 {
		return cli.ExitWith(cli.ExitConflict, fmt.Errorf("etcd already has different values under %s, which were kept: remove those keys, or the nodes will use these values", strings.Join(others, ", ")))
	}
	return nil
}

// modulePatience is the timeout for one module.
const modulePatience = 5 * time.Minute

// askForModule sends a request to the module API, and returns the response body.
func (p commands) askForModule(ctx context.Context, method, url string, body io.Reader) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, modulePatience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	if token := p.Getenv("OPRC_TOKEN"); token != "" && method == http.MethodPut {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(response.Body, modules.MaxSize+1))
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %d: %.200s", url, response.StatusCode, answer)
	}
	return answer, err
}

const artifactsBelow = "/api/v1/artifacts"

func (p commands) saveModules(ctx context.Context, from, folder string) error {
	base := strings.TrimRight(from, "/") + artifactsBelow
	text, err := p.askForModule(ctx, http.MethodGet, base, nil)
	var list []struct{ ID string }
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return fmt.Errorf("list its modules: %w", err)
	}
	saved := modules.FolderUnder(folder)
	for _, listed := range list {
		module, err := p.askForModule(ctx, http.MethodGet, base+"/"+listed.ID, nil)
		if err == nil && modules.IDOf(module) != listed.ID {
			err = errors.New("the download has a different hash")
		}
		if err == nil {
			_, err = saved.PutBytes(module)
		}
		if err != nil {
			return fmt.Errorf("save module %s: %w", listed.ID, err)
		}
	}
	p.Printf("%d modules are in %s\n", len(list), folder)
	return nil
}

func (p commands) loadModules(ctx context.Context, folder, to string) error {
	saved := modules.FolderUnder(folder)
	sizes, err := saved.Sizes()
	if err != nil {
		return err
	}
	for id := range sizes {
		var module []byte
		file, _, err := saved.Open(id)
		if err == nil {
			module, err = io.ReadAll(file)
			err = errors.Join(err, file.Close())
		}
		if err == nil {
			_, err = p.askForModule(ctx, http.MethodPut, strings.TrimRight(to, "/")+artifactsBelow+"/"+id, strings.NewReader(string(module)))
		}
		if err != nil {
			return fmt.Errorf("load module %s: %w", id, err)
		}
	}
	p.Printf("%d modules are at %s\n", len(sizes), to)
	return nil
}
