package objects

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// copyThroughGateway is objects copy with --gateway.
func (p commands) copyThroughGateway(ctx context.Context, from, to string, pairs [][2]objects.Partition, gateway string, overwrite bool) error {
	g := objects.Gateway{URL: gateway, Client: &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: objects.CopyConcurrency}}}
	defer g.Client.CloseIdleConnections()
	count, sample, told := map[objects.CopyOutcome]int{}, map[objects.CopyOutcome]string{}, time.Now()
	tally := func() string {
		return fmt.Sprintf("%s copied, %d there already", model.Counted(count[objects.Copied], "object"), count[objects.AlreadyEqual])
	}
	for i, pair := range pairs {
		if err := g.Copy(ctx, pair[0], pair[1], overwrite, func(id string, o objects.CopyOutcome, cause error) {
			count[o]++
			sample[o] = id
			if cause != nil {
				p.Errorf("object %q not copied: %v\n", id, cause)
			}
			if time.Since(told) > 2*time.Second {
				told = time.Now()
				p.Errorf("partition %d of %d: %s\n", i+1, len(pairs), tally())
			}
		}); err != nil {
			return fmt.Errorf("%w\n%s; repeat the command to continue", err, tally())
		}
	}
	if len(count) == 0 { // a script may go on to delete the source
		return errors.New("nothing was copied: the gateway lists no objects, as it also does when a listing fails; check with: oprc-pm objects list " + from)
	}
	p.Printf("deployment/%s to deployment/%s: %s\n", from, to, tally())
	var errs []error
	for outcome, why := range []string{
		objects.TargetDiffers:    "the target has another value; --overwrite replaces it",
		objects.ReadBackMismatch: "the target has entries that the source lacks, or has deleted the id; copy into a new collection",
		objects.SourceUnreadable: "the gateway lists it and does not return it; repeat the command if it was just deleted, or else copy without --gateway",
		objects.GatewayRefused:   "the gateway refuses it; copy without --gateway, which also takes large objects",
	} {
		if o := objects.CopyOutcome(outcome); why != "" && count[o] > 0 {
			errs = append(errs, fmt.Errorf("%s not copied, such as %q: %s", model.Counted(count[o], "object"), sample[o], why))
		}
	}
	return errors.Join(errs...)
}
