package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/model"
)

// AllowFlag adds --allow to a command whose request can be refused as a mistake.
func AllowFlag(cmd *cobra.Command, allowed *model.Allowed) {
	cmd.Flags().StringArrayVar((*[]string)(allowed), "allow", nil, "go on in spite of the mistake with this `REASON`, which its refusal prints; may be repeated")
}

// Allowing calls try, which must send the reasons in allowed. If that is refused as a mistake and a person
// is at the terminal, Allowing shows the refusal and asks. After a yes it adds the refusal's reasons to
// allowed, and calls try again. A script gets the refusal.
func (p *Env) Allowing(ctx context.Context, allowed *model.Allowed, try func() error) error {
	isNew := func(reason string) bool { return !slices.Contains(*allowed, reason) }
	for {
		err := try()
		refusal, ok := errors.AsType[*model.Error](err)
		if !ok || refusal.Reason != model.ReasonMistake || !p.IsInteractive() || !slices.ContainsFunc(refusal.Subjects, isNew) {
			return err
		}
		p.Errorf("%s\n", Message(err.Error()))
		if !p.SaysYes() {
			return ExitWith(ExitCode(ctx, err), ErrSilent)
		}
		*allowed = append(*allowed, refusal.Subjects...)
	}
}
