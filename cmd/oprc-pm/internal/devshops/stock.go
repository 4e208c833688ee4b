package devshops

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/deploy/examples"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects/sheet"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// till is the deployment of examples.Till, sale is its method, and prices is its publication.
	till, sale, prices = "till", "sell", "prices"
	// receipts outnumber the prices, as in a real shop.
	receipts = 5
	// stockedFile marks a shop whose first backup is made. An interrupted start repeats the steps before that.
	stockedFile = "stocked"
	// patience limits the wait for all shops, which are asked every pollInterval.
	patience, pollInterval = time.Minute, 250 * time.Millisecond
)

// prepare waits for the agents, and gives each new shop its till, its receipts, the prices and a backup.
func (c *Chain) prepare(ctx context.Context, api *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := atEach(ctx, api, c.shops, isConnected); err != nil {
		return err
	}
	fresh := slices.DeleteFunc(slices.Clone(c.shops), func(s *shop) bool { return exists(s.path(stockedFile)) })
	if len(fresh) == 0 {
		return nil
	}
	if err := deployTill(ctx, api); err != nil {
		return fmt.Errorf("deploy the till: %w", err)
	}
	methods, err := api.Methods(ctx, till)
	if err != nil {
		return fmt.Errorf("read the till: %w", err)
	}
	if !slices.ContainsFunc(methods, func(m model.Method) bool { return m.Name == sale }) {
		c.env.Errorf("note: your deployment/%s has no method %s, so the shops get no receipts and no prices; %s\n", till, sale, startAnew)
		return nil
	}
	c.env.Printf("The agents have connected. For the retail example, each new site gets a till, prices, %d receipts and a backup.\n", receipts)
	if err := atEach(ctx, api, fresh, sell); err != nil {
		return err
	}
	if err := publishPrices(ctx, api); err != nil {
		return fmt.Errorf("publish the prices: %w", err)
	}
	if err := atEach(ctx, api, fresh, hasPrices); err != nil {
		return err
	}
	return atEach(ctx, api, fresh, backUp)
}

// atEach repeats a step at each shop until it succeeds, or ctx ends.
func atEach(ctx context.Context, api *client.Client, shops []*shop, step func(context.Context, *client.Client, *shop) error) error {
	var all errgroup.Group
	for _, s := range shops {
		all.Go(func() error {
			for err := step(ctx, api, s); err != nil; err = step(ctx, api, s) {
				if !wait.For(ctx, pollInterval) {
					return fmt.Errorf("%s: %w", s.name, err)
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// isConnected succeeds once this run's leader has reached the shop, or if the user has locked its agent out.
func isConnected(ctx context.Context, api *client.Client, s *shop) error {
	clusters, err := api.ListClusters(ctx)
	if err != nil {
		return err
	}
	for _, cluster := range clusters {
		health := cluster.Health
		if cluster.Name != s.name || health.Agent == nil || health.Stale {
			continue
		}
		if health.Agent.Connected || health.Agent.Revoked {
			return nil
		}
	}
	return errors.New("its agent has not connected; --log-level warn shows why")
}

// deployTill applies the example, unless that would overwrite the user's till or package.
func deployTill(ctx context.Context, api *client.Client) error {
	if _, err := api.GetDeployment(ctx, till); model.CodeOf(err) != model.CodeNotFound {
		return err
	}
	manifests, err := model.DecodeManifests([]byte(examples.Till), model.YAML)
	if err != nil {
		return err
	}
	example := manifests[0]
	_, err = api.GetPackage(ctx, example.Package.Name)
	if model.CodeOf(err) == model.CodeNotFound {
		_, err = api.PutPackage(ctx, *example.Package, client.WriteOptions{})
	}
	if err == nil {
		_, err = api.PutDeployment(ctx, example.Deployments[0], client.WriteOptions{})
	}
	return err
}

func sell(ctx context.Context, api *client.Client, s *shop) error {
	for i := range receipts {
		result, err := cli.CallMethod(ctx, api, till, model.Call{Cluster: s.name, Method: sale, Object: fmt.Sprint("r-", i+1)})
		if err != nil {
			return err
		}
		if result.Status != model.CallOkay {
			return fmt.Errorf("a sale failed: %s", result.Message())
		}
	}
	return nil
}

// publishPrices publishes the example, unless the till has a publication.
func publishPrices(ctx context.Context, api *client.Client) error {
	published, err := api.Publications(ctx, till)
	if err != nil || len(published) > 0 {
		return err
	}
	table, err := sheet.Convert([]byte(examples.Prices), sheet.Options{ID: "p-{sku}"})
	if err == nil {
		_, _, err = api.PublishObjects(ctx, till, prices, client.PublishRequest{File: table.Lines})
	}
	return err
}

func hasPrices(ctx context.Context, api *client.Client, s *shop) error {
	published, err := api.Publications(ctx, till)
	for _, publication := range published {
		for _, site := range publication.Lacking {
			if site.Cluster == s.name {
				return fmt.Errorf("it lacks the prices: %s", site.Message)
			}
		}
	}
	return err
}

func backUp(ctx context.Context, api *client.Client, s *shop) error {
	if _, err := api.BackUpObjects(ctx, till, s.name, new(atomic.Int64)); err != nil {
		return err
	}
	return os.WriteFile(s.path(stockedFile), nil, 0o600)
}
