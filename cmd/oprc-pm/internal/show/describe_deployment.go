package show

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/dispatch"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

func (d *description) describeDeployment(ctx context.Context, dep model.Deployment) error {
	units, err := d.c.ListUnits(ctx, dep.Key)
	if err != nil && !client.NotFound(err) {
		return err
	}
	revision, err := CurrentRevision(ctx, d.c, dep)
	if err != nil {
		return err
	}
	// Not every server can return a plan; without one, the reasons are omitted.
	planned, err := plans.Get(ctx, d.c, dep.Key)
	if err != nil && model.CodeOf(err) != model.CodeUnavailable && !client.NotFound(err) {
		return err
	}
	d.deploymentFields(dep, revision.Cause, planned.Ways, planned.Warning)
	if dep.Sites() != nil {
		d.sitesSection(dep)
	} else if err := d.troubleSection(ctx, dep, units); err != nil {
		return err
	}
	conditions := cli.Table{Header: []string{"TYPE", "STATUS", "REASON", "SINCE", "MESSAGE"}}
	for _, c := range dep.Conditions {
		conditions.Rows = append(conditions.Rows, []string{cli.Cell(c.Type), cli.Cell(string(c.Status)), cli.Cell(c.Reason),
			cli.Cell(cli.Age(d.now, &c.LastTransitionTime)), cli.Cell(c.Message)})
	}
	d.section("Conditions", conditions)

	if dep.Sites() == nil {
		d.placementSection(dep, planned)
		d.askClusters(ctx, units)
		t, err := tableOf(units, unitDetailColumns, d.now)
		if err != nil {
			return err
		}
		d.section("Units", t)
		d.replicasSection(ctx, dep.Key)
	}
	d.deploymentSecrets(dep, revision)
	if err := d.methodsSection(ctx, dep.Key); err != nil {
		return err
	}
	if err := d.eventsSection(ctx, model.EventAboutDeployment, dep.Key); err != nil {
		return err
	}
	spec, err := manifest.Text(dep, model.EncodeDeployment)
	if err != nil {
		return err
	}
	d.p.Printf("\nSpec:\n")
	for line := range strings.Lines(spec) {
		d.p.Printf("  %s", line)
	}
	return nil
}

// deploymentFields prints the settings and state of a deployment. ways are the user's options for a
// change that waits because it would lose objects, and warning is that of its plan.
func (d *description) deploymentFields(dep model.Deployment, cause string, ways []string, warning string) {
	lastError, availability := "", ""
	if dep.Status != nil {
		lastError = dep.Status.LastError
		if dep.Status.AchievedQuorumAvailability != nil {
			availability = asWritten(*dep.Status.AchievedQuorumAvailability) + " (assumed from what the CRMs report; nothing measures it)"
		}
	}
	observed := strconv.FormatUint(dep.ObservedGeneration, 10)
	if dep.ObservedGeneration < dep.Generation {
		observed += " (the newest has not been acted on yet)"
	}
	rollout := ""
	if dep.RolloutStatus != nil {
		rollout = RolloutText(dep, cause) + ", since " + d.when(&dep.RolloutStatus.Since)
	}
	next := ways
	if !WaitsForObjects(dep) && dep.Sites() == nil || len(ways) == 0 {
		next = []string{RolloutNext(dep)}
	}
	places := placesText(dep.PlacedOn)
	if sites := dep.Sites(); sites != nil {
		places = sites.String()
	}
	fields := []string{"Deployment", dep.Key, "Package", dep.PackageName, "Class", dep.ClassKey,
		"Condition", ConditionText(dep), "Why", dep.Summary().Why, "Environments", strings.Join(dep.TargetEnvs, ", "), "Placed in", places,
		"Requirements", requirementsText(dep.NFRRequirements), "Availability", availability,
		"Generation", metaText(dep.Meta), "Observed", observed, "Rollout", rollout, "Next", next[0]}
	for _, way := range next[1:] {
		fields = append(fields, "", way)
	}
	fields = append(fields, objectsFields(dep)...)
	fields = append(fields, "Last backup", lastBackup(dep, d.now))
	if warning != dep.Persistent().Message { // the conditions follow
		fields = append(fields, "Warning", warning)
	}
	if text := manifest.StaysAt(dep); text != "" {
		fields = append(fields, "Note", "it "+text)
	}
	d.fields(append(fields, "Created", d.when(dep.CreatedAt), "Updated", d.when(dep.UpdatedAt), "Changed by", senderText(dep.ChangedBy),
		"Delete since", d.when(dep.DeletionRequestedAt), "Last error", lastError)...)
}

// placesText names the places of a deployment.
func placesText(places []model.PlacedCluster) string {
	names := make([]string, len(places))
	for i, p := range places {
		names[i] = p.Cluster
		if p.For != "" {
			names[i] += " (for " + p.For + ")"
		}
	}
	return strings.Join(names, ", ")
}

// placementSection lists where the deployment is placed, where it must not be,
// and why.
func (d *description) placementSection(dep model.Deployment, planned plans.Plan) {
	why := map[string]string{}
	for _, v := range planned.Verdicts {
		why[v.Cluster] = strings.Join(v.Reasons, "; ")
	}
	t := cli.Table{Header: []string{"CLUSTER", "PLACED", "WHY"}}
	placed := map[string]bool{}
	for _, p := range dep.PlacedOn {
		placed[p.Cluster] = true
		reason := why[p.Cluster]
		if says := "stands in for " + p.For; p.For != "" && !strings.Contains(reason, says) {
			reason = strings.TrimSuffix(says+"; "+reason, "; ")
		}
		t.Rows = append(t.Rows, []string{cli.Cell(p.Cluster), "yes", cli.Cell(reason)})
	}
	for _, a := range dep.AvoidedClusters {
		t.Rows = append(t.Rows, []string{cli.Cell(a.Cluster), "avoided", cli.Cell(fmt.Sprintf("%s since %s: %s", a.Reason, d.when(&a.Since), a.Message))})
	}
	for _, c := range planned.PlacedOn {
		if !placed[c.Cluster] {
			t.Rows = append(t.Rows, []string{cli.Cell(c.Cluster), "planned", cli.Cell(why[c.Cluster])})
		}
	}
	d.section("Placement", t)
	if planned.Message != "" {
		d.p.Printf("  %s\n", cli.Cell(planned.Message))
	}
	if planned.Shortfall != "" && !strings.Contains(planned.Message, planned.Shortfall) {
		d.p.Printf("  %s\n", cli.Cell(planned.Shortfall))
	}
}

// methodsSection lists the methods of a deployment, and where the platform's gateway takes them.
func (d *description) methodsSection(ctx context.Context, key string) error {
	methods, err := d.c.Methods(ctx, key)
	if code := model.CodeOf(err); code == model.CodeInvalid || code == model.CodeNotFound || err == nil && len(methods) == 0 {
		return nil // release 0.7 has no such view
	}
	if err != nil {
		return err
	}
	t := cli.Table{Header: []string{"NAME", "STATELESS", "POST TO THE GATEWAY"}}
	for _, m := range methods {
		stateless := "no"
		if m.Stateless {
			stateless = "yes"
		}
		where := cmp.Or(m.GatewayURL, m.GatewayPath)
		if m.Waits {
			where = "(does not run yet: it comes with the change that waits)"
		}
		t.Rows = append(t.Rows, []string{cli.Cell(m.Name), stateless, cli.Cell(where)})
	}
	d.section("Methods", t)
	return nil
}

// Limits for the queries that describe sends to clusters about pending units.
const (
	maxAsked  = 5
	AskingFor = 3 * time.Second
)

// askClusters adds the clusters' current message to pending units that have no recorded reason for
// not running. Records change only when the phase changes, so they may lack it. If a cluster does
// not respond, its units stay unchanged.
func (d *description) askClusters(ctx context.Context, units []model.UnitStatus) {
	ctx, cancel := context.WithTimeout(ctx, AskingFor)
	defer cancel()
	var asking sync.WaitGroup
	asked := 0
	for i := range units {
		u := &units[i]
		if u.Phase != model.UnitDeploying || UnitText(*u) != "" || asked == maxAsked {
			continue
		}
		asked++
		asking.Go(func() {
			record, err := client.Get[model.DeploymentRecord](ctx, d.c, client.Resource(client.Records, u.ID), url.Values{"cluster": {u.Cluster}})
			if err == nil && cli.Optional(record.Status.Message) != "" {
				u.Message = "the cluster says: " + *record.Status.Message
			}
		})
	}
	asking.Wait()
}

// shownEvents is how many events describe shows.
const shownEvents = 20

// eventsSection lists the newest events about a resource.
func (d *description) eventsSection(ctx context.Context, kind, name string) error {
	events, err := d.c.ListEvents(ctx, url.Values{"kind": {kind}, "name": {name}, "limit": {strconv.Itoa(shownEvents)}})
	if err != nil && !client.NotFound(err) {
		return err
	}
	// Events up to a deletion belong to an earlier resource of the same name.
	for i, e := range slices.Backward(events) {
		if e.Reason == dispatch.ReasonDeleted {
			events = events[i+1:]
			break
		}
	}
	t := cli.Table{Header: []string{"AGE", "TYPE", "REASON", "CLUSTER", "MESSAGE"}}
	known := slices.ContainsFunc(events, func(e model.Event) bool { return e.By != "" })
	if known {
		t.Header = append(t.Header, senderTitle)
	}
	for _, e := range events {
		row := []string{cli.Cell(cli.Age(d.now, &e.At)), cli.Cell(string(e.Type)), cli.Cell(e.Reason), cli.Cell(e.Cluster), cli.Cell(e.Message)}
		if known {
			row = append(row, cli.Cell(senderName(e.ChangedBy)))
		}
		t.Rows = append(t.Rows, row)
	}
	d.section("Events", t)
	return nil
}

// asWritten formats a requirement as the user wrote it: values above 1 are percentages.
func asWritten(share float64) string {
	if share > 1 {
		return fmt.Sprintf("%g%%", share)
	}
	return fmt.Sprintf("%g", share)
}

func requirementsText(r model.NFRRequirements) string {
	var parts []string
	if r.MinThroughputRPS != nil {
		parts = append(parts, fmt.Sprintf("at least %d requests/s", *r.MinThroughputRPS))
	}
	if r.Availability != nil {
		parts = append(parts, "availability "+asWritten(*r.Availability))
	}
	if r.CPUUtilizationTarget != nil {
		parts = append(parts, "CPU utilisation "+asWritten(*r.CPUUtilizationTarget))
	}
	return strings.Join(parts, ", ")
}

// objectsFields are the lines of describe that say where the objects of a deployment are.
func objectsFields(d model.Deployment) []string {
	save := "to save them: oprc-pm objects export " + d.Key + " -f FILE"
	switch {
	case d.Sites() != nil && d.VolumeClaim != "":
		return []string{"Objects", "each site has its own, on claim " + d.VolumeClaim, "", save + " --cluster SITE"}
	case d.Sites() != nil && d.Status.ObjectPlaces > 0:
		return []string{"Objects", "each site has its own, in memory; they end with the pod of its data grid", "", save + " --cluster SITE"}
	case d.VolumeClaim != "":
		return []string{"Objects", "on claim " + d.VolumeClaim + ", which outlives the pods and the deployment", "", save}
	case d.Status == nil || d.Status.ObjectPlaces == 0:
		return nil
	}
	return []string{
		"Objects", "in memory, in " + model.Counted(int(d.Status.ObjectPlaces), "data grid") + unverified(d) + "; they end with the last pod that has them",
		"", save,
		"", "to move them to a volume: export them, delete the deployment, apply it as persistent,",
		"", "and import them (oprc-pm objects --help has the steps)",
	}
}
