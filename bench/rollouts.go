package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"
)

// rollouts changes deployments one after the other while something else is measured. New units
// start in simulated clusters and replace the old ones.
type rollouts struct {
	*Orchestration
	// rate is how many deployments change per second, and made is how many have changed.
	rate float64
	made int
	// rates holds how many did change per second, for each call of during.
	rates []float64
}

// startRollouts creates the deployments that will be changed and waits until they are running.
func (x *Trial) startRollouts(ctx context.Context, o DeployOptions, local *Local, rate float64) (*rollouts, error) {
	farm, err := x.startFarm(ctx, o.orchestrate())
	if err != nil {
		return nil, err
	}
	// The figures of the first deployment are not part of the run.
	unreported := &Trial{Host: x.Host, Run: Run{Name: x.Run.Name}}
	r := &rollouts{rate: rate, Orchestration: &Orchestration{Trial: unreported, Options: o.orchestrate(), Farm: farm, Local: local}}
	return r, r.Deploy(ctx)
}

// during changes deployments while fn runs, and waits until the clusters run the latest desired
// state.
func (r *rollouts) during(ctx context.Context, fn func() error) error {
	before, began := r.made, time.Now()
	var took time.Duration
	err := Alongside(ctx, r.roll, func() error {
		err := fn()
		took = time.Since(began)
		return err
	})
	if err != nil {
		return err
	}
	r.rates = append(r.rates, float64(r.made-before)/took.Seconds())
	return r.Until(ctx, "all deployments rolled out", 100*time.Millisecond, r.rolledOut(ctx))
}

// roll changes deployments until ctx ends.
func (r *rollouts) roll(ctx context.Context) error {
	c := r.Connect()
	defer c.Close()
	began, first := time.Now(), r.made
	for {
		due := began.Add(time.Duration(float64(r.made-first) / r.rate * float64(time.Second)))
		if !PauseUntil(ctx, due) {
			return nil
		}
		// Always finish a change that has started, so that the desired state is known.
		if _, err := c.Call(context.WithoutCancel(ctx), fasthttp.MethodPost, DeploymentsPath, r.changed(r.made)); err != nil {
			return fmt.Errorf("change a deployment: %w", err)
		}
		r.made++
	}
}

// changed returns a deployment with an environment that it has not had before.
func (r *rollouts) changed(n int) []byte {
	body := r.deployment(nil, DeploymentName(n%r.Options.Deployments))
	return fmt.Appendf(body[:len(body)-1], `,"env_templates":{"ROUND":"%d"}}`, n)
}

// rolledOut checks that no work remains and that the clusters hold what they should.
func (r *rollouts) rolledOut(ctx context.Context) func(c *Connection) (bool, string, error) {
	return func(c *Connection) (bool, string, error) {
		var deployments []struct {
			Key                string `json:"key"`
			Generation         uint64 `json:"generation"`
			ObservedGeneration uint64 `json:"observed_generation"`
			Condition          string `json:"condition"`
		}
		if err := c.GetJSON(ctx, fmt.Sprintf("%s?limit=%d", DeploymentsPath, r.Options.Deployments), &deployments); err != nil {
			return false, "", err
		}
		for _, d := range deployments {
			if d.ObservedGeneration < d.Generation || d.Condition != "RUNNING" {
				return false, fmt.Sprintf("%s is %s, generation %d of %d", d.Key, d.Condition, d.ObservedGeneration, d.Generation), nil
			}
		}
		err := r.CheckUnits(ctx)
		if _, ok := errors.AsType[*WrongAnswerError](err); ok {
			return false, err.Error(), nil // Old units are still being removed.
		}
		return err == nil, "", err
	}
}
