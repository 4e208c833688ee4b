package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	upgradePoll = 5 * time.Second
	// agentRestart is enough for a new agent to start and connect.
	agentRestart = 20 * time.Second
	// patienceForSite outlasts a site's way back to its former agent. patienceForUpgrade also covers a slow pull.
	patienceForSite, patienceForUpgrade = 15 * time.Minute, time.Hour
	upgradeWaves                        = 10
	// shortSilence is too short for a site to replace its agent and go back.
	shortSilence = 5 * time.Minute
)

func (p commands) clustersUpgradeCommand() *cobra.Command {
	var choice many.Choice
	var image string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "upgrade",
		Short: "Upgrade the agents of sites, with a way back",
		Long: `Give the agents of sites another image: first one site, then a tenth at a time. The command
restarts no class, and needs no consent to kubectl. Without --image, it downgrades no agent.

The new image first shows that it could connect, while the old agent serves. It then replaces
the agent, and the command confirms it after a minute. Without that, the site goes back to
its former image after ten minutes, by itself. So you can interrupt the command, and run it
again at any time. It skips the sites that have the image.

` + many.WavesHelp + many.Help,
		Example: `  oprc-pm clusters upgrade --all-clusters
  oprc-pm clusters upgrade --cluster edge-1 --image registry.example.com/oprc-pm:1.0.0`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.WithClient(func(c *client.Client) error { return p.upgradeAgents(cmd.Context(), c, image, &choice) })
		},
	})
	cmd.Flags().StringVar(&choice.Cluster, "cluster", "", "the site with this `NAME`")
	choice.Flags(cmd)
	cmd.Flags().StringVar(&image, "image", "", "`IMAGE` of oprc-pm; only an admin may choose it (default: the nodes' setting agents.image)")
	return cmd
}

func (p commands) upgradeAgents(ctx context.Context, c *client.Client, image string, choice *many.Choice) error {
	g, err := choice.Sites(ctx, p.Env, c)
	if err != nil {
		return err
	}
	wave := (len(g.Clusters) + len(g.Offline) + upgradeWaves - 1) / upgradeWaves
	if image, err = p.surveyAgents(ctx, c, g, image); err != nil {
		return err
	}
	var done atomic.Int64
	due := len(g.Clusters)
	p.Errorf("%s to upgrade; %d offline\n", model.Counted(due, "agent"), len(g.Offline))
	g.InWaves(ctx, wave, func(env *cli.Env, cluster string) error {
		health := g.Info(cluster).Health
		if health.Trouble.State == model.ClusterFailing { // its agent works, so the site still counts
			env.Errorf("warning: cluster/%s fails before its upgrade: %s\n", cluster, cli.Cell(health.Trouble.Why))
		}
		u := siteUpgrade{cluster: cluster, image: image, tells: min(wave, due) == 1 || !g.HasPassed()}
		switch err := u.run(ctx, env, c); {
		case err != nil && u.isUnchanged():
			return many.Unchanged(err)
		case err != nil:
			return err
		}
		env.Printf("cluster/%s upgraded to %s (%d of %d); it had %s\n", cluster, image, done.Add(1), due, cli.Cell(cmp.Or(u.former, health.Agent.Version)))
		return nil
	})
	return g.Result(ctx)
}

// surveyAgents leaves only the sites with work in the group. It returns the image, because the nodes' settings may differ.
func (p commands) surveyAgents(ctx context.Context, c *client.Client, g *many.Group, asked string) (image string, refusal error) {
	var mu sync.Mutex // it guards the results, and evictable
	var evictable []string
	g.Each(ctx, sitesAtOnce, func(env *cli.Env, cluster string) error {
		found, err := c.UpgradeAgent(ctx, cluster, asked, true)
		if isUnreached(err) && wait.For(ctx, agentRestart) { // an interrupted run may have just replaced the agent
			found, err = c.UpgradeAgent(ctx, cluster, asked, true)
		}
		mu.Lock()
		defer mu.Unlock()
		switch code := model.CodeOf(err); {
		case isUnreached(err):
			return many.ErrOffline
		case code == model.CodeForbidden, code == model.CodeInvalid:
			refusal = fmt.Errorf("upgrade the agents: %w", err) // it is the same for all sites
			return nil
		case err != nil:
			return err
		case found.LacksPriority:
			evictable = append(evictable, cluster)
		}
		image = found.Image
		switch release := g.Info(cluster).Health.Agent.Version; {
		case found.State == model.AgentUpgradeDone:
			return many.ErrNotDue
		case asked == "" && isDowngrade(found, release):
			env.Printf("cluster/%s keeps %s, which is newer than %s; --image would downgrade it\n", cluster, cli.Cell(cmp.Or(found.Former, release)), image)
			return many.ErrNoProof
		}
		return nil
	})
	slices.Sort(evictable)
	if len(evictable) > 0 {
		p.Errorf("warning: these agents have no priority, so a full disk evicts them (see docs/maintenance.md): %s\n", strings.Join(evictable, ","))
	}
	return image, refusal
}

// isDowngrade compares the tags of an upgrade's images. If the former has no version, it takes the agent's release.
func isDowngrade(u model.AgentUpgrade, release string) bool {
	from, to := cmp.Or(versionOf(u.Former), versionOf(release)), versionOf(u.Image)
	return from != nil && to != nil && to.LessThan(from)
}

// versionOf returns the version of a release, or that in an image's tag, or nil.
func versionOf(image string) *version.Version {
	name, _, _ := strings.Cut(image, "@")
	v, _ := version.Parse(name[strings.LastIndexAny(name, ":/")+1:]) // a tag need not be a version
	return v
}

// isUnreached reports whether a node or a site has not answered.
func isUnreached(err error) bool {
	return slices.Contains([]model.Code{
		model.CodeUnavailable, model.CodeUnknownOutcome, model.CodeThrottled, model.CodeClusterUnavailable, model.CodeClusterTimeout,
	}, model.CodeOf(err))
}

// siteUpgrade is the upgrade of one site's agent.
type siteUpgrade struct {
	cluster, image string
	// tells makes it print each step, and not only long waits.
	tells bool

	// The rest is from the site's last answer.
	answeredAt time.Time
	former     string
	isSwitched bool
}

// isUnchanged reports whether a failed upgrade has done the agent no harm. A long silence may hide a switch, because
// that can cut off its own answer.
func (u *siteUpgrade) isUnchanged() bool {
	return u.answeredAt.IsZero() || !u.isSwitched && time.Since(u.answeredAt) < shortSilence
}

// run takes the steps.
func (u *siteUpgrade) run(ctx context.Context, env *cli.Env, c *client.Client) error {
	said := ""
	for begun := time.Now(); time.Since(begun) < patienceForUpgrade; {
		step, err := c.UpgradeAgent(ctx, u.cluster, u.image, false)
		u.former = cmp.Or(step.Former, u.former)
		switch isFirst := u.answeredAt.IsZero(); {
		case isUnreached(err) && isFirst:
			return many.ErrOffline
		case isUnreached(err) && time.Since(u.answeredAt) > patienceForSite:
			return fmt.Errorf("the site has not answered for %v; it keeps no agent that was not confirmed, so run the command again when it is back: %w", patienceForSite, err)
		case isUnreached(err):
			step.Message = "waiting for the agent; if a new one fails, the former one returns in ten minutes"
		case err != nil:
			return err
		case step.State == model.AgentUpgradeDone:
			return nil
		case step.State == model.AgentUpgradeProving && u.isSwitched:
			return many.Unchanged(fmt.Errorf("something else, such as a GitOps tool, has taken %s from the agent again; set the image there", u.image))
		case step.State == model.AgentUpgradeFailed && !isFirst:
			return errors.New(upgradeFailure(step))
		case step.State == model.AgentUpgradeFailed:
			env.Errorf("warning: an earlier upgrade of cluster/%s has failed: %s\n", u.cluster, upgradeFailure(step))
			step.Message = "trying again"
		}
		if err == nil {
			u.answeredAt = time.Now()
			u.isSwitched = step.State == model.AgentUpgradeSwitched
		}
		if isSlow := time.Since(begun) > cli.DefaultWait; step.Message != said && (u.tells || isSlow) {
			said = step.Message
			env.Errorf("cluster/%s: %s\n", u.cluster, cli.Cell(said))
		}
		if !wait.For(ctx, upgradePoll) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("the upgrade has not ended within %v, and the next run continues it: %s", patienceForUpgrade, said)
}

func upgradeFailure(step model.AgentUpgrade) string {
	lines := []string{cli.Cell(step.Message)}
	for _, line := range step.Log {
		lines = append(lines, "  | "+cli.Cell(line))
	}
	return strings.Join(lines, "\n")
}
