package gitops

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// allow is the annotation with which a resource accepts changes that the server would otherwise refuse as likely
// mistakes. It works like the command line's flag --allow. Its value is a comma-separated list of the refusal reasons
// to override.
const allow = Group + "/allow"

func (r *resource) allowed() model.Allowed {
	var reasons model.Allowed
	for reason := range strings.SplitSeq(r.object.GetAnnotations()[allow], ",") {
		if reason = strings.TrimSpace(reason); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

// write sends the documents (packages, deployments and clusters) that need writing to the server as one set, and
// records them in wrote. It fails rather than overwrite a change that a user has made since they were read, such as a
// pause, a cordon or a rollback. If the write ends the rollback of a deployment group, lifted holds the group's members
// that other resources describe, which are written too.
func (r *resource) write(ctx context.Context, set manifest.Set, documents []documentState, lifted []model.Deployment, unknown []manifest.UnknownField, wrote map[string]OwnedDocument) error {
	writing, sent := map[string]*documentState{}, map[string]*documentState{}
	for i := range documents { // a package comes before its deployments
		f := &documents[i]
		if f.write {
			writing[f.id()] = f
		}
		// Also send the unchanged deployments of a changed package. The server checks a package against the deployments
		// that come with it, and does not rewrite the unchanged ones.
		if f.write || f.isAsDescribed() && writing["package/"+f.deployment.PackageName] != nil {
			sent[f.id()] = f
		}
	}
	changed := manifest.Set{
		Clusters:    slices.DeleteFunc(slices.Clone(set.Clusters), func(c model.Cluster) bool { return writing["cluster/"+c.Name] == nil }),
		Packages:    slices.DeleteFunc(slices.Clone(set.Packages), func(p model.Package) bool { return writing["package/"+p.Name] == nil }),
		Deployments: slices.DeleteFunc(slices.Clone(set.Deployments), func(d model.Deployment) bool { return sent["deployment/"+d.Key] == nil }),
	}
	changed.Deployments = append(changed.Deployments, lifted...)
	answer, err := r.send(ctx, changed, sent, unknown, plans.ApplyOptions{})
	if client.IsDeployedClassConflict(err) {
		moving, unread := r.movingAway(ctx, changed, set.Deployments)
		if unread != nil {
			return unread
		}
		if changed.Deployments = append(changed.Deployments, moving...); len(moving) > 0 {
			answer, err = r.send(ctx, changed, sent, unknown, plans.ApplyOptions{})
		}
	}
	if client.IsDeployedClassConflict(err) { // the caller prunes after this error, so any other refusal must come first
		if _, refusal := r.send(ctx, changed, sent, unknown, plans.ApplyOptions{DryRun: true, Force: true}); refusal != nil {
			return refusal
		}
	}
	if model.CodeOf(err) == model.CodeUnknownOutcome {
		for id, f := range writing {
			if r.written(f.kind, f.name) == nil {
				wrote[id] = OwnedDocument{Kind: f.kind, Name: f.name}
			}
		}
	}
	for i := 0; err == nil && i < len(answer.Items); i++ {
		if t := &answer.Items[i]; writing[t.ID()] != nil {
			wrote[t.ID()] = r.noteWrite(ctx, t, writing[t.ID()])
		}
	}
	return err
}

// noteWrite creates Kubernetes events on the resource for the effects of writing one document. It returns the
// document's entry for the resource's status.
func (r *resource) noteWrite(ctx context.Context, t *plans.ItemResult, f *documentState) OwnedDocument {
	for _, line := range manifest.EffectLines(t.Name, t.Effects, true) {
		r.record(ctx, "ClusterChanged", line)
	}
	if f.edited {
		r.record(ctx, "PutBack", f.id()+" matches this resource again: "+f.how)
	}
	return OwnedDocument{Kind: t.Kind, Name: t.Name, Generation: int64(t.Generation), SourceGeneration: r.object.GetGeneration()}
}

// send applies set as one batch. read holds the state in which the resource's own documents were last read, so that the
// server can detect concurrent changes.
func (r *resource) send(ctx context.Context, set manifest.Set, read map[string]*documentState, unknown []manifest.UnknownField, o plans.ApplyOptions) (plans.ApplyResult, error) {
	documents, err := plans.DocumentsOf(set)
	if err != nil {
		return plans.ApplyResult{}, err
	}
	next := 0
	set.Each(func(kind, name string) {
		// The generation check protects state that users set by command, such as a pause or a cordon. A package has no
		// such state, so it is written without the check. TakeOver lets a deployment move to another package, which is
		// allowed only if this resource has written the deployment before.
		if f := read[kind+"/"+name]; f != nil && kind != manifest.KindPackage {
			documents[next].Generation, documents[next].TakeOver = uint64(f.generation), r.written(kind, name) != nil
		}
		next++
	})
	batch := manifest.Batch{Documents: documents, UnknownFields: unknown, OverwriteManualState: true}
	for _, w := range r.dropped() {
		if w.Kind == manifest.KindDeployment && r.otherOwner(w.id()) == nil {
			batch.Deletions = append(batch.Deletions, manifest.Deletion{Kind: w.Kind, Name: w.Name, AnnounceOnly: true})
		}
	}
	o.Allowed = r.allowed()
	return plans.Apply(ctx, r.api, batch, o)
}

// movingAway handles a write that removes classes from a package. It returns the desired states of the deployments that
// still use those classes, whichever resources describe them. They must be written together with the package. own holds
// this resource's deployments.
func (r *resource) movingAway(ctx context.Context, changed manifest.Set, own []model.Deployment) ([]model.Deployment, error) {
	p := changed.Packages[0]
	present, err := r.api.ListDeployments(ctx, url.Values{"package_name": {p.Name}})
	if err != nil {
		return nil, fmt.Errorf("list deployments of package/%s: %w", p.Name, err)
	}
	var moving manifest.Set
	for _, d := range present {
		if slices.ContainsFunc(p.Classes, func(c model.Class) bool { return c.Key == d.ClassKey }) ||
			slices.ContainsFunc(changed.Deployments, func(written model.Deployment) bool { return written.Key == d.Key }) {
			continue
		}
		if next := r.desiredDeployment(d.Key, own); next != nil && next.PackageName == p.Name {
			moving.Deployments = append(moving.Deployments, *next)
		}
	}
	_, err = moving.KeepManualState(ctx, r.api, func(model.Deployment, model.Deployment) error { return nil })
	return moving.Deployments, err
}

// undoes asks the server, with a dry run, whether writing the deployments in together would bring back a version that a
// user has rolled back. It returns false if the resource's allow annotation permits that. If the deployments' package
// is in packages, the dry run uses that version of the package instead of the stored one.
func (r *resource) undoes(ctx context.Context, together []model.Deployment, packages []model.Package) (bool, error) {
	set := manifest.Set{Deployments: together}
	if at := slices.IndexFunc(packages, func(p model.Package) bool { return p.Name == together[0].PackageName }); at >= 0 {
		set.Packages = []model.Package{packages[at]}
		set.Packages[0].Dependencies = nil // they may not be stored yet, and change no unit
	}
	documents, err := plans.DocumentsOf(set)
	if err != nil {
		return false, err
	}
	isRolledBack := func(reason string) bool { return strings.HasPrefix(reason, manifest.MistakeRolledBack+":") }
	options := plans.ApplyOptions{DryRun: true, Force: true, TakeOver: true, Allowed: r.allowed()}
	for {
		_, err := plans.Apply(ctx, r.api, manifest.Batch{Documents: documents, OverwriteManualState: true}, options)
		refused, ok := errors.AsType[*model.Error](err)
		switch {
		case !ok || refused.Reason != model.ReasonMistake:
			return false, err
		case slices.ContainsFunc(refused.Subjects, isRolledBack):
			return true, nil
		}
		options.Allowed = append(options.Allowed, refused.Subjects...) // the write itself reports the other mistakes
	}
}

// refusalOf rewords the server's refusal of a likely mistake, so that it suggests the allow annotation instead of the
// flag --allow.
func refusalOf(refused *model.Error) string {
	reasons := model.Allowed(refused.Subjects)
	return strings.TrimSuffix(refused.Message, reasons.Flags()) + fmt.Sprintf("%q to the annotation %s", strings.Join(reasons, ","), allow)
}
