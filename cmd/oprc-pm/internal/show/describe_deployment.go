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
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

func (d *description) describeDeployment(ctx context.Context, dep model.Deployment) error {
	units, err := d.c.ListUnits(ctx, dep.Key)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	revision, err := revisiontext.CurrentRevision(ctx, d.c, dep)
	if err != nil {
		return err
	}
	// Not every server can return a plan; without one, the reasons are omitted.
	planned, err := plans.Get(ctx, d.c, dep.Key)
	if err != nil && model.CodeOf(err) != model.CodeUnavailable && !client.IsNotFound(err) {
		return err
	}
	methods, err := d.c.Methods(ctx, dep.Key)
	if code := model.CodeOf(err); err != nil && code != model.CodeInvalid && code != model.CodeNotFound {
		return err
	}
	var restores []model.ObjectRestore
	var published []model.PublicationStatus
	if dep.VolumeClaim != "" {
		if published, err = d.c.Publications(ctx, dep.Key); err != nil && !client.IsNotFound(err) {
			return err
		}
		if restores, err = d.c.ObjectRestores(ctx, dep.Key, ""); err != nil && !client.IsNotFound(err) {
			return err
		}
	}
	revisions, err := d.c.ListRevisions(ctx, dep.Key)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	d.deploymentFields(withLiveClaim(dep, units), units, revision.Cause, planned, methods)
	d.sectionIfAny(revisiontext.RejectedTitle, revisiontext.Rejections(revisions, d.now))
	d.sectionIfAny("Publications", sitetext.Publications(published, d.now))
	d.sectionIfAny("Sites that lack published objects", sitetext.Deliveries(published, 10))
	d.sectionIfAny("Restores", sitetext.Restores(restores, d.now))
	d.damageSection(ctx, units)
	if dep.Sites() != nil {
		d.sitesSection(dep)
	} else if err := d.troubleSection(ctx, dep, units); err != nil {
		return err
	}
	d.conditionsSection(dep)
	if dep.Sites() == nil {
		if !healthy(dep) || !inItsTargets(dep) {
			d.placementSection(dep, planned)
		}
		if err := d.unitSections(ctx, dep, units); err != nil {
			return err
		}
	}
	d.deploymentSecrets(dep, revision)
	d.methodsSection(methods)
	events := shownEvents
	if healthy(dep) {
		events = shownEventsIfHealthy
	}
	if err := d.deploymentEvents(ctx, dep.Key, events); err != nil {
		return err
	}
	spec, err := manifest.BriefText(dep)
	if spec == "" {
		return err
	}
	d.p.Printf("\nSpec:\n")
	for line := range strings.Lines(spec) {
		d.p.Printf("  %s", line)
	}
	return nil
}

// withLiveClaim returns a deployment in one cluster with the claim that its unit uses, which a restore may have changed.
func withLiveClaim(d model.Deployment, units []model.UnitStatus) model.Deployment {
	if at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Claim != "" }); at >= 0 && d.Sites() == nil {
		d.VolumeClaim = units[at].Claim
	}
	return d
}

// healthy reports whether a deployment runs as requested. describe then leaves out what only repeats that, so that
// the rest fits one screen.
func healthy(d model.Deployment) bool { return d.Summary().State == model.StateRunning }

// inItsTargets reports whether a deployment is in exactly the clusters that it names, which needs no explanation.
func inItsTargets(d model.Deployment) bool {
	return len(d.AvoidedClusters) == 0 && slices.Equal(d.Summary().Clusters, slices.Sorted(slices.Values(d.TargetEnvs)))
}

func (d *description) conditionsSection(dep model.Deployment) {
	t := cli.Table{Header: []string{"TYPE", "STATUS", "REASON", "SINCE", "MESSAGE"}}
	for _, c := range dep.Conditions {
		// The field Objects says whether copies are verified.
		if !healthy(dep) || c.Status != model.ConditionTrue && c.Type != model.ConditionReplicated || c.Reason == model.ReasonObjectBackupPinned {
			t.Rows = append(t.Rows, []string{cli.Cell(c.Type), cli.Cell(string(c.Status)), cli.Cell(c.Reason), cli.Cell(cli.Age(d.now, &c.LastTransitionTime)), cli.Cell(c.Message)})
		}
	}
	if len(t.Rows) > 0 || !healthy(dep) {
		d.section("Conditions", t)
	}
}

// unitSections lists the units and their pods. The list of pods names the units too, and is enough if they just run.
func (d *description) unitSections(ctx context.Context, dep model.Deployment, units []model.UnitStatus) error {
	d.askClusters(ctx, units)
	replicas := d.replicasTable(ctx, dep.Key)
	if !healthy(dep) || slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		return u.Phase != model.UnitRunning || UnitText(u) != "" || !slices.ContainsFunc(replicas.Rows, func(row []string) bool { return slices.Contains(row, u.ID) })
	}) {
		if err := sectionOf(d, "Units", units, unitDetailColumns); err != nil {
			return err
		}
	}
	d.sectionIfAny("Replicas", replicas)
	return nil
}

// deploymentFields prints the settings and state of a deployment.
func (d *description) deploymentFields(dep model.Deployment, units []model.UnitStatus, cause string, planned model.Plan, methods []model.Method) {
	ways, warning := planned.Ways, planned.Warning
	lastError, availability := "", ""
	if dep.Status != nil {
		lastError = dep.Status.LastError
		if dep.Status.AchievedQuorumAvailability != nil && (!healthy(dep) || dep.NFRRequirements.Availability != nil) {
			availability = asWritten(*dep.Status.AchievedQuorumAvailability) + " (assumed from what the CRMs report; nothing measures it)"
		}
	}
	observed, targets, updated := "", strings.Join(dep.TargetEnvs, ", "), d.when(dep.UpdatedAt)
	if healthy(dep) && inItsTargets(dep) && dep.Sites() == nil {
		targets = ""
	}
	if dep.Generation == 1 {
		updated = ""
	}
	if dep.ObservedGeneration < dep.Generation {
		observed = strconv.FormatUint(dep.ObservedGeneration, 10) + " (the newest has not been acted on yet)"
	}
	rollout := ""
	if dep.RolloutStatus != nil {
		rollout = revisiontext.RolloutText(dep, cause) + ", since " + d.when(&dep.RolloutStatus.Since)
	}
	next := strings.Split(strings.Join(ways, "\n"), "\n")
	if !revisiontext.WaitsForObjects(dep) && dep.Sites() == nil || len(ways) == 0 {
		next = append(revisiontext.NextSteps(dep), "") // an empty field is left out
	}
	places := placesText(dep.PlacedOn)
	if sites := dep.Sites(); sites != nil {
		places = sites.ServingText()
	}
	protected := ""
	if dep.IsProtected() {
		protected = "yes"
	}
	fields := []string{"Deployment", dep.Key, "Package", dep.PackageName, "Pinned to", pinText(&dep), "Protected", protected,
		"Class", dep.ClassKey, "Group", GroupText(dep.Group(), MembersOf(dep)),
		"Condition", ConditionText(dep), "Why", dep.Summary().Why, "Environments", targets, "Placed in", places,
		"Requirements", requirementsText(dep.NFRRequirements), "Availability", availability,
		"Generation", metaText(dep.Meta), "Observed", observed, "Rollout", rollout, "Next", next[0]}
	for _, way := range next[1:] {
		fields = append(fields, "", way)
	}
	objects := objectsFields(dep)
	if dep.EffectiveBackup() != nil || len(methods) > 0 && !slices.ContainsFunc(methods, func(m model.Method) bool { return !m.Stateless }) {
		objects = objects[:min(2, len(objects))] // it needs no advice on saving objects
	}
	fields = append(fields, objects...)
	fields = append(fields, "Power cut", sitetext.PowerCut(units), "Last backup", sitetext.LastBackup(dep, d.now))
	if dep.EffectiveBackup() != nil || dep.VolumeClaim != "" {
		how, _ := sitetext.Reading(units)
		fields = append(fields, "Exports", how)
	}
	if warning != dep.Persistent().Message { // the conditions follow
		fields = append(fields, "Warning", warning)
	}
	if at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.UnmetConstraint != "" }); at >= 0 {
		fields = append(fields, "Warning", "in "+units[at].Cluster+", "+units[at].UnmetConstraint)
	}
	if text := manifest.RollbackNotice(dep); text != "" && !dep.IsWithdrawn() {
		fields = append(fields, "Note", "it "+text)
	}
	d.fields(append(fields, "Created", d.when(dep.CreatedAt), "Updated", updated, "Changed by", senderText(dep.ChangedBy),
		"Delete since", d.when(dep.DeletionRequestedAt), "Last error", lastError)...)
}

func pinText(d *model.Deployment) string {
	if d.PackageVersion != d.Pin() {
		return d.PackageVersion + ", but a rollback overrides that until the next promotion"
	}
	return d.PackageVersion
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
func (d *description) placementSection(dep model.Deployment, planned model.Plan) {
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
func (d *description) methodsSection(methods []model.Method) {
	t := cli.Table{Header: []string{"NAME", "STATELESS", "POST TO THE GATEWAY"}}
	for _, m := range methods {
		where := cmp.Or(m.GatewayURL, m.GatewayPath)
		if m.Waits {
			where = "(does not run yet: it comes with the change that waits)"
		}
		t.Rows = append(t.Rows, []string{cli.Cell(m.Name), cli.YesNo(m.Stateless), cli.Cell(where)})
	}
	d.sectionIfAny("Methods", t)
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
			record, err := client.Get[model.DeploymentRecord](ctx, d.c, client.APIPath(client.DeploymentRecords, u.ID), url.Values{"cluster": {u.Cluster}})
			if err == nil && cli.Optional(record.Status.Message) != "" {
				u.Message = "the cluster says: " + *record.Status.Message
			}
		})
	}
	asking.Wait()
}

// These limit the events that describe shows.
const shownEvents, shownEventsIfHealthy = 20, 3

// deploymentEvents lists the newest events about a deployment.
func (d *description) deploymentEvents(ctx context.Context, key string, limit int) error {
	events, err := d.c.ListEvents(ctx, url.Values{"kind": {model.EventAboutDeployment}, "name": {key}, "limit": {strconv.Itoa(limit)}})
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	// Events up to a deletion belong to an earlier resource of the same name.
	for i, e := range slices.Backward(events) {
		if e.Reason == model.ReasonDeleted {
			events = events[i+1:]
			break
		}
	}
	d.eventsSection(events, "CLUSTER", eventPlace)
	return nil
}

// eventsSection lists events, with one column of the caller's choice.
func (d *description) eventsSection(events []model.Event, title string, cell func(model.Event) string) {
	t := cli.Table{Header: []string{"AGE", "TYPE", "REASON", title, "MESSAGE"}}
	known := slices.ContainsFunc(events, func(e model.Event) bool { return e.By != "" })
	if known {
		t.Header = append(t.Header, senderTitle)
	}
	for _, e := range events {
		row := []string{cli.Cell(cli.Age(d.now, &e.At)), cli.Cell(string(e.Type)), cli.Cell(e.Reason), cli.Cell(cell(e)), cli.Cell(e.Message)}
		if known {
			row = append(row, cli.Cell(senderName(e.ChangedBy)))
		}
		t.Rows = append(t.Rows, row)
	}
	d.section("Events", t)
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
		return []string{"Objects", "each site has its own, on claim " + d.VolumeClaim + " or, after a restore, " + model.OtherClaim(d.VolumeClaim), "", save + " --cluster SITE"}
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
