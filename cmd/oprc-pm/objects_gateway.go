package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// partitionPairs reads two deployments, and pairs each partition of the first with its target.
func (p *program) partitionPairs(ctx context.Context, from, to string) (pairs [][2]objects.Partition, err error) {
	c, err := p.client()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var collections [2][]string
	partitions := [2]uint32{1, 1}
	for i, key := range []string{from, to} {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return nil, fmt.Errorf("read deployment/%s: %w", key, err)
		}
		if waitsForObjects(d) {
			return nil, fmt.Errorf("a change of deployment/%s waits, so its document may not name all that it holds: apply the former file first", key)
		}
		if key == to && d.VolumeClaim == "" {
			p.warn("deployment/"+to, "it keeps its objects in memory")
		}
		if collections[i] = d.Collections(); d.ODGM != nil && d.ODGM.PartitionCount != nil {
			partitions[i] = *d.ODGM.PartitionCount
		}
	}
	if len(collections[1]) < len(collections[0]) || partitions[1] < partitions[0] {
		return nil, fmt.Errorf("deployment/%s needs at least %s of %s", to, model.Counted(len(collections[0]), "collection"), model.Counted(int(partitions[0]), "partition"))
	}
	for i, name := range collections[0] {
		if slices.Contains(collections[1], name) {
			return nil, fmt.Errorf("both deployments have the collection %s, so the gateway cannot tell them apart: give deployment/%s other odgm.collections", name, to)
		}
		for n := range partitions[0] {
			pairs = append(pairs, [2]objects.Partition{{Collection: name, Number: n}, {Collection: collections[1][i], Number: n}})
		}
	}
	return pairs, nil
}

// copyThroughGateway is objects copy with --gateway.
func (p *program) copyThroughGateway(ctx context.Context, from, to, gateway string, overwrite bool) error {
	pairs, err := p.partitionPairs(ctx, from, to)
	if err != nil {
		return err
	}
	g := objects.Gateway{URL: gateway, Client: &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: objects.Parallel}}}
	defer g.Client.CloseIdleConnections()
	count, sample, told := map[objects.Outcome]int{}, map[objects.Outcome]string{}, time.Now()
	tally := func() string {
		return fmt.Sprintf("%s copied, %d there already", model.Counted(count[objects.Copied], "object"), count[objects.Equal])
	}
	for i, pair := range pairs {
		if err := g.Copy(ctx, pair[0], pair[1], overwrite, func(id string, o objects.Outcome, cause error) {
			count[o]++
			sample[o] = id
			if cause != nil {
				p.errorf("object %q not copied: %v\n", id, cause)
			}
			if time.Since(told) > 2*time.Second {
				told = time.Now()
				p.errorf("partition %d of %d: %s\n", i+1, len(pairs), tally())
			}
		}); err != nil {
			return fmt.Errorf("%w\n%s; repeat the command to continue", err, tally())
		}
	}
	p.printf("deployment/%s to deployment/%s: %s\n", from, to, tally())
	if len(count) == 0 {
		p.warn("deployment/"+from, "the gateway lists no objects, as it also does when a listing fails; check with: oprc-pm objects list "+from)
	}
	var errs []error
	for outcome, why := range []string{
		objects.Differs:    "the target has another value; --overwrite replaces it",
		objects.Mismatch:   "the target has entries that the source lacks, or has deleted the id; copy into a new collection",
		objects.Unreadable: "the gateway lists it and does not return it; repeat the command if it was just deleted",
		objects.Refused:    "the gateway refuses it; copy without --gateway, which also takes large objects",
	} {
		if o := objects.Outcome(outcome); why != "" && count[o] > 0 {
			errs = append(errs, fmt.Errorf("%s not copied, such as %q: %s", model.Counted(count[o], "object"), sample[o], why))
		}
	}
	return errors.Join(errs...)
}
