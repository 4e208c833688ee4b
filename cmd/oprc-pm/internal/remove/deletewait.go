package remove

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// fewDepartures is the number of deployments up to which a request for each costs less than a list of all.
const fewDepartures = 100

// departure is a deployment whose units are being removed.
type departure struct {
	key string
	// target, if not "", is the KIND/NAME to report as deleted once this deployment is gone.
	target string
}

// presence is what a wait needs to know of a stored deployment.
type presence struct {
	Key string `json:"key"`
	// DeletionRequestedAt is nil if the deployment was applied again, which cancels its deletion.
	DeletionRequestedAt *time.Time `json:"deletion_requested_at"`
}

// remaining holds the deployments that still exist, by their keys.
type remaining map[string]presence

func (r remaining) note(document []byte) error {
	var p presence
	if err := json.Unmarshal(document, &p); err != nil {
		return fmt.Errorf("decode a deployment: %w", err)
	}
	r[p.Key] = p
	return nil
}

// waitGone waits until the deleted deployments disappear, which happens when their last unit is
// gone.
func (d *deletion) waitGone(ctx context.Context) error {
	wait := cmp.Or(d.o.wait, cli.DefaultWait)
	waiting, cancel := context.WithTimeoutCause(ctx, wait, progress.ErrWaitOver)
	defer cancel()
	for len(d.leaving) > 0 {
		err := d.readAndWatch(waiting)
		if err == nil || errors.Is(err, progress.ErrReadAgain) && waiting.Err() == nil || progress.OutlastsOutage(waiting, err) {
			continue
		}
		key := d.leaving[0].key
		if errors.Is(context.Cause(waiting), progress.ErrWaitOver) {
			return cli.Timeoutf("after %v deployment/%s still has units%s; its deletion continues", wait, key, d.left(ctx, key))
		}
		return fmt.Errorf("wait for the deletion of deployment/%s: %w", key, err)
	}
	return nil
}

// readAndWatch reads which deployments remain, and follows them in one watch until d.leaving is empty.
func (d *deletion) readAndWatch(ctx context.Context) error {
	began, stored := time.Now(), remaining{}
	index, err := d.readRemaining(ctx, stored)
	if err != nil {
		return err
	}
	stream := progress.WatchHints(ctx, d.c, index, time.Since(began), storage.KindDeployment)
	defer stream.Close()
	for d.tellDepartures(stored); len(d.leaving) > 0; d.tellDepartures(stored) {
		change, err := stream.Next()
		if err != nil {
			return err
		}
		// A deployment that is gone stays so, even if somebody creates another with its key.
		if _, remains := stored[change.Key]; !remains || change.Type == storage.EventDelete {
			delete(stored, change.Key)
		} else if err := stored.note(change.Document); err != nil {
			return err
		}
	}
	return nil
}

// readRemaining adds to stored those of d.leaving that still exist, and perhaps others. It returns the index of the
// oldest state that it has read.
func (d *deletion) readRemaining(ctx context.Context, stored remaining) (index uint64, err error) {
	fresh := url.Values{"min_index": {cli.UintText(d.since)}}
	if len(d.leaving) > fewDepartures {
		_, err = d.c.EachPage(ctx, client.APIPath(client.Deployments), fresh, 0, func(page client.List) (err error) {
			index = cmp.Or(index, page.Index)
			for i := 0; i < len(page.Items) && err == nil; i++ {
				err = stored.note(page.Items[i])
			}
			return err
		})
		return index, err
	}
	for _, one := range d.leaving {
		document, meta, err := d.c.GetRaw(ctx, client.APIPath(client.Deployments, one.key), fresh)
		if err == nil {
			index, err = cmp.Or(index, meta.Index), stored.note(document)
		}
		if err != nil && !client.IsNotFound(err) {
			return 0, err
		}
	}
	return index, nil
}

// tellDepartures reports and drops the first entries of d.leaving that need no more waiting. It keeps their order,
// because a package is deleted only with the last of its deployments.
func (d *deletion) tellDepartures(stored remaining) {
	for ; len(d.leaving) > 0; d.leaving = d.leaving[1:] {
		next := d.leaving[0]
		switch p, remains := stored[next.key]; {
		case remains && p.DeletionRequestedAt != nil:
			return
		case remains:
			d.p.Errorf("deployment/%s stays: it was applied again\n", next.key)
		case next.target != "":
			d.p.Printf("%s deleted\n", next.target)
		}
	}
}

// left describes where a deployment still has units and why, as far as that is known.
func (d *deletion) left(ctx context.Context, key string) string {
	ctx, cancel := context.WithTimeout(ctx, show.AskingFor)
	defer cancel()
	units, err := d.c.ListUnits(ctx, key)
	if err != nil || len(units) == 0 {
		return ""
	}
	places := make([]string, len(units))
	for i, u := range units {
		places[i] = u.Cluster
		if text := show.UnitText(u); text != "" {
			places[i] += " (" + cli.Cell(text) + ")"
		}
	}
	text := " in " + model.NameList(places)
	if deployment, err := d.c.GetDeployment(ctx, key); err == nil {
		for _, c := range deployment.Conditions {
			if c.Type == model.ConditionReachable && c.Status == model.ConditionFalse {
				text += ", " + cli.Cell(c.Message)
			}
		}
	}
	return text
}
