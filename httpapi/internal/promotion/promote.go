// Package promotion serves the route that pins deployments to a version, usually one that has passed in others.
package promotion

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Promote answers POST /api/v1/packages/{name}/promote. It pins the targets in one write. That write requires the
// sources and the targets to be as they were read, so all that was checked still holds when it commits.
func Promote(rq web.Request, pkg string) error {
	key, err := rq.IdempotencyKey()
	if err != nil {
		return err
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	web.AllowedMistakes(rq) // makes it a known parameter
	asked, err := web.DecodeBody(rq, model.DecodePromotion)
	if err != nil {
		return err
	}
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	web.SetPromotion(rq, promotionNote(asked))
	p := promotion{rq: rq, Promotion: asked, pkg: pkg, dryRun: dryRun}
	for attempt := 1; ; attempt++ {
		info, err := rq.View(storage.ReadOptions{}, p.prepare)
		if err == nil && !dryRun {
			_, err = rq.Apply(plans.AsOne(p.commands), web.UpdateCommandID(key, "promote", info.Index))
			rq.SetAuditName(pkg)
		}
		if err == nil {
			return rq.AnswerLarge(&p.result)
		}
		if !preview.IsLostRace(err) || attempt == web.MaxUpdateAttempts {
			return err
		}
	}
}

// maxNoteLength bounds what a deployment records of its promotion, in characters.
const maxNoteLength = 100

func promotionNote(p model.Promotion) string {
	if len(p.From) == 0 {
		return "promoted without a source"
	}
	return fmt.Sprintf("promoted from %.*s", maxNoteLength, model.NameList(p.From))
}

// promotion is one request to promote, which may take several attempts.
type promotion struct {
	model.Promotion
	rq     web.Request
	pkg    string
	dryRun bool

	commands []storage.Command
	result   model.PromotionResult
	// reviewed identifies the documents for which result was made. A retry that finds only new statuses keeps the
	// result, because planning a thousand sites again would give the next status time to arrive.
	reviewed string
}

// prepare computes the commands and the result from one view of the state.
func (p *promotion) prepare(r storage.Reader) error {
	sources, targets, err := p.selectSides(r)
	if err != nil {
		return err
	}
	pins := plans.NewPins(r, nil, nil)
	version, err := p.passedVersion(r, pins, sources, targets)
	if err != nil {
		return err
	}
	var puts []storage.Command
	identity := version
	for _, d := range targets {
		wanted := *d
		wanted.EndRollback()
		wanted.PackageVersion = version
		put, err := pins.Put(&wanted, false)
		if err != nil {
			return err
		}
		put.Mode, put.IfMatch = storage.Update, d.ResourceVersion
		puts, identity = append(puts, put), fmt.Sprint(identity, " ", d.Key, "@", d.Generation)
	}
	for _, d := range sources {
		guard, err := unchangedPut(r, d)
		if err != nil {
			return err
		}
		puts, identity = append(puts, guard), fmt.Sprint(identity, " ", d.Key, "@", d.Generation)
	}
	if p.commands, err = plans.PutVersions(pins.TakeSnapshots()); err != nil {
		return err
	}
	p.commands = append(p.commands, puts...)
	if size := plans.SizeOf(p.commands...); size > plans.MaxAtomicWriteBytes {
		return web.InvalidField("to", "a promotion is one write; this one would have %d KiB, and the limit is %d KiB; promote fewer deployments at a time", size>>10, plans.MaxAtomicWriteBytes>>10)
	}
	if err := p.checkPreview(r, identity, version); err != nil {
		return err
	}
	if identity == p.reviewed {
		return nil
	}
	if err := p.review(r, version, sources, targets); err != nil {
		return err
	}
	p.reviewed = identity
	return nil
}

// checkPreview calls CheckPreview. Unlike a stored version, the latest content can change under its name.
func (p *promotion) checkPreview(r storage.Reader, identity, version string) error {
	var latest uint64
	if version == model.Latest {
		document, err := r.Get(storage.PackageKey(p.pkg))
		if err != nil {
			return err
		}
		latest = storage.ResourceVersion(document)
	}
	return preview.Check(p.rq, identity, latest)
}

// unchangedPut returns a command that changes nothing, and is rejected if the deployment or its status has changed.
func unchangedPut(r storage.Reader, d *model.Deployment) (storage.PutDeployment, error) {
	document, err := r.Get(storage.DeploymentKey(d.Key))
	if err != nil {
		return storage.PutDeployment{}, err
	}
	_, user, err := storage.SplitDocument(document)
	return storage.PutDeployment{Key: d.Key, Mode: storage.Update, IfMatch: d.ResourceVersion, Document: bytes.Clone(user), Package: d.PackageName, Class: d.ClassKey}, err
}

// review tries the commands, plans the targets, and refuses the mistakes that the request does not allow.
func (p *promotion) review(before storage.Reader, version string, sources, targets []*model.Deployment) error {
	command := plans.AsOne(p.commands)
	if err := p.rq.Node.CheckLevel(command); err != nil {
		return err
	}
	after, _, err := plans.ApplyToOverlay(p.rq, before, []storage.Command{command})
	isForbidden := err != nil && model.CodeOf(err) == model.CodeForbidden
	if isForbidden && len(web.AsModelError(err).Problems) == 0 && plans.MayWrite(p.rq, command) {
		return p.rq.WrongProjectError(command)
	}
	if err != nil {
		return err
	}
	p.result = model.PromotionResult{Package: p.pkg, Version: version, Stored: !p.dryRun}
	findings, subjects, changed := untestedFindings(sources, targets), plans.NewSubjectReader(after), map[string][]string{}
	for _, d := range targets {
		subject, err := subjects.Read(d.Key)
		if err != nil {
			return err
		}
		found, err := p.describe(before, d, subject)
		if err != nil {
			return err
		}
		findings = append(findings, found...)
		if subject.Deployment.Generation != d.Generation {
			changed[p.pkg] = append(changed[p.pkg], d.Key)
		}
	}
	ruledOut, err := plans.RuledOutVersions(p.rq.Node, before, after, changed)
	if err != nil {
		return err
	}
	warnings, err := plans.RefuseFindings(p.rq, append(findings, ruledOut...), nil)
	for _, w := range warnings {
		p.result.Warnings = append(p.result.Warnings, w.String())
	}
	return err
}

// describe adds a target to the result, and returns its mistakes. was is the stored deployment, and s the promoted one.
func (p *promotion) describe(before storage.Reader, was *model.Deployment, s plans.Subject) (findings []plans.Finding, _ error) {
	one := model.PromotedDeployment{
		Key: was.Key, PreviousVersion: cmp.Or(was.PackageVersion, model.Latest), Generation: s.Deployment.Generation,
		Changed: s.Deployment.Generation != was.Generation, EndsRollback: was.PinnedTo(),
	}
	s.Would, s.LoseObjectsHint = plans.WouldNothing, plans.LoseObjectsResumeHint(was.Key)
	if one.Changed {
		s.Would = plans.WouldUpdate
	}
	planned, err := plans.Make(p.rq, s, p.dryRun)
	if err != nil {
		return nil, err
	}
	one.Plan, one.Paused = planned.Plan, s.Deployment.IsPaused()
	if !p.dryRun {
		one.Plan.Units, one.Plan.Verdicts = nil, nil
	}
	undone := s.RolledBackRevision(p.rq.Node, planned, was.PinnedTo())
	add := func(kind, text, advice string) {
		problem := model.Problem{Path: "deployment/" + was.Key, Message: text}
		findings = append(findings, plans.Finding{Mistake: model.Mistake{Kind: kind, Subject: was.Key, Message: problem.String() + advice}, Warning: problem})
	}
	if undone != 0 && one.Changed {
		what := "version " + p.result.Version
		if p.result.Version == model.Latest {
			what = "the latest"
		}
		add(manifest.MistakeRolledBack, fmt.Sprintf("has rolled back the content of %s, as revision %d", what, undone), "; promote a version that fixes it")
	}
	if problem := s.CheckProblem(); problem != nil && one.Changed {
		add(manifest.MistakeCheck, problem.String(), "")
	}
	if one.RestoredFields, err = restoredFields(before, was); err != nil {
		return nil, err
	}
	p.result.Deployments = append(p.result.Deployments, one)
	return findings, nil
}

// restoredFields names the fields in which a deployment that was rolled back still differs from the revision that the
// rollback has undone. A promotion changes only the pin, so they keep their older values.
func restoredFields(r storage.Reader, d *model.Deployment) (fields []string, _ error) {
	if d.PinnedTo() == 0 {
		return nil, nil
	}
	history, err := storage.DecodeRevisions(r, d.Key)
	if err != nil {
		return nil, err
	}
	for _, undone := range slices.Backward(history) {
		if undone.Revision <= d.PinnedTo() || undone.IsReturn() || undone.Withdrawn {
			continue
		}
		later := undone.Deployment.WithPolicyOf(d)
		later.PackageVersion, later.Functions = d.PackageVersion, d.Functions
		theirs, ours := membersOf(later), membersOf(*d)
		for _, name := range slices.Concat(slices.Collect(maps.Keys(theirs)), slices.Collect(maps.Keys(ours))) {
			if !bytes.Equal(theirs[name], ours[name]) {
				fields = append(fields, name)
			}
		}
		break
	}
	slices.Sort(fields)
	return slices.Compact(fields), nil
}

// membersOf returns the encoded fields of a deployment that came from the store, and so can be encoded.
func membersOf(d model.Deployment) (members map[string]json.RawMessage) {
	user, _ := model.EncodeDeployment(d)
	_ = json.Unmarshal(slices.Concat([]byte("{"), user, []byte("}")), &members)
	return members
}

// untestedFindings finds the settings with which what ran in the sources is not what the targets would run.
func untestedFindings(sources, targets []*model.Deployment) (findings []plans.Finding) {
	if len(sources) == 0 {
		return nil
	}
	for i, d := range slices.Concat(sources, targets) {
		var fields []string
		if i < len(sources) && d.HasOwnFunctions() {
			fields = append(fields, "functions")
		}
		for _, name := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
			if slices.ContainsFunc(d.EnvOverrides[name].Functions, hasCode) {
				fields = append(fields, "env_overrides."+name)
			}
		}
		if len(fields) > 0 {
			problem := model.Problem{Path: "deployment/" + d.Key, Message: "has code of its own in " + strings.Join(fields, ", ") + ", so what was tested is not what would run"}
			findings = append(findings, plans.Finding{Mistake: model.Mistake{Kind: manifest.MistakeUntested, Subject: d.Key, Message: problem.String()}, Warning: problem})
		}
	}
	return findings
}

func hasCode(f model.FunctionOverride) bool {
	return len(model.ImagesOf([]model.FunctionDeploymentSpec{{ProvisionConfig: f.ProvisionConfig}})) > 0
}
