package admin

import (
	"context"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) webhookCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "webhook",
		Short: "List and test the webhooks that receive events",
		Long: `List and test the webhooks that events are posted to. Webhooks are configured in the
nodes' settings (webhooks).`,
		Example: `  oprc-pm webhook list
  oprc-pm webhook test pager`,
	})
	cmd.AddCommand(p.webhookListCommand(), p.webhookTestCommand())
	return cmd
}

func (p commands) webhookListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show the delivery status of each webhook",
		Long: `Show the delivery status of each webhook: how many events it accepted since the current
leader took over, when it accepted the last one, the age of the oldest undelivered event,
and why delivery fails. LOST counts events that were dropped to make room for newer ones
before they were delivered.`,
		Example: `  oprc-pm webhook list
  oprc-pm webhook list -o json`,
	}
	header := []string{"NAME", "TARGET", "DELIVERED", "LAST", "WAITING", "LOST", "WHY"}
	return cli.ListCommand(p.Env, cmd, client.APIPath("webhooks"), header, func(w model.WebhookStatus) []string {
		return []string{w.Name, w.Target, cli.UintText(w.Delivered), cli.Age(p.Now(), w.LastDelivered), cli.Age(p.Now(), w.WaitingSince), cli.UintText(w.Lost), w.Error}
	})
}

func (p commands) webhooks(ctx context.Context) (webhooks []model.WebhookStatus, err error) {
	return webhooks, p.Ask(ctx, http.MethodGet, client.APIPath("webhooks"), nil, &webhooks)
}

func (p commands) webhookTestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test NAME",
		Short: "Send a test event to a webhook",
		Long: `Send a test event to a webhook, from the leader, and show the result. The test event does
not wait behind queued events.

The command exits with 1 if the receiver did not accept it.`,
		Example: `  oprc-pm webhook test pager`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			var names []cobra.Completion
			if webhooks, err := p.webhooks(cmd.Context()); err == nil && len(args) == 0 {
				for _, w := range webhooks {
					names = append(names, w.Name)
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var result model.WebhookTest
		if err := p.Ask(cmd.Context(), http.MethodPost, client.APIPath("webhooks", args[0], "test"), nil, &result); err != nil {
			return fmt.Errorf("webhook test: %w", err)
		}
		if !result.Delivered {
			return cli.ExitWith(cli.ExitFailure, fmt.Errorf("webhook %s: %s did not accept the event: %s", result.Name, result.Target, result.Error))
		}
		p.Printf("webhook/%s took the event in %d ms\n", result.Name, result.DurationMS)
		return nil
	}
	return p.OwnerFlags(cmd)
}
