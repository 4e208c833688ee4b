package main

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p *program) webhookCommand() *cobra.Command {
	cmd := group(&cobra.Command{
		Use:   "webhook",
		Short: "Look after the addresses that events are posted to",
		Long: `Look after the addresses that events are posted to. They are in the settings of the
nodes (webhooks).`,
		Example: `  oprc-pm webhook list
  oprc-pm webhook test pager`,
	})
	cmd.AddCommand(p.webhookListCommand(), p.webhookTestCommand())
	return cmd
}

func (p *program) webhookListCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show how each webhook does",
		Long: `Show how each webhook does: how many events it took since the present node leads, when
the last one, how old the oldest is that it has not taken, and why. LOST are events that
made room for newer ones before it took them.`,
		Example: `  oprc-pm webhook list
  oprc-pm webhook list -o json`,
		Args: usageArgs(cobra.NoArgs),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkOutput(output); err != nil {
			return err
		}
		webhooks, err := p.webhooks(cmd.Context())
		if err != nil {
			return fmt.Errorf("webhook list: %w", err)
		}
		if output == outputJSON || output == outputYAML {
			return p.printStructured(output, webhooks)
		}
		t := table{header: []string{"NAME", "TARGET", "DELIVERED", "LAST", "WAITING", "LOST", "WHY"}}
		for _, w := range webhooks {
			t.rows = append(t.rows, []string{w.Name, w.Target, strconv.FormatUint(w.Delivered, 10), age(p.now(), w.LastDelivered),
				age(p.now(), w.WaitingSince), strconv.FormatUint(w.Lost, 10), w.Error})
		}
		t.write(p.out)
		return nil
	}
	p.ownerFlags(cmd)
	p.outputFlag(cmd, &output)
	return cmd
}

func (p *program) webhooks(ctx context.Context) (webhooks []model.WebhookStatus, err error) {
	return webhooks, p.ask(ctx, http.MethodGet, client.Resource("webhooks"), nil, &webhooks)
}

func (p *program) webhookTestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test NAME",
		Short: "Send an event that says nothing to a webhook",
		Long: `Send an event that says nothing to a webhook, from the node that leads, and tell what
came of it. It does not wait for the events that are on their way.

Exit code 1 says that the receiver did not take it.`,
		Example: `  oprc-pm webhook test pager`,
		Args:    usageArgs(cobra.ExactArgs(1)),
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
		if err := p.ask(cmd.Context(), http.MethodPost, client.Resource("webhooks", args[0], "test"), nil, &result); err != nil {
			return fmt.Errorf("webhook test: %w", err)
		}
		if !result.Delivered {
			return &exitError{exitFailure, fmt.Errorf("webhook %s: %s did not take the event: %s", result.Name, result.Target, result.Error)}
		}
		p.printf("webhook/%s took the event in %d ms\n", result.Name, result.DurationMS)
		return nil
	}
	return p.ownerFlags(cmd)
}
