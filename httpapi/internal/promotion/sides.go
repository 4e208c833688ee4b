package promotion

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// selectSides returns the deployments that the two sides of a promotion name, sorted by key.
func (p *promotion) selectSides(r storage.Reader) (sources, targets []*model.Deployment, _ error) {
	if _, err := (web.StoredDocuments{Reader: r}).GetPackage(context.Background(), p.pkg); err != nil {
		return nil, nil, web.PackageMissing(p.pkg, err)
	}
	s := selector{r: r, pkg: p.pkg, places: map[string][]place{}}
	err := storage.ByPackage.Scan(r, p.pkg, "", func(key string) (bool, error) {
		d, _, err := web.ReadDeployment(r, key)
		if d.DeletionRequestedAt == nil {
			s.all = append(s.all, &d)
		}
		return true, err
	})
	if err != nil {
		return nil, nil, err
	}
	s.environments = func(cluster string) []string {
		info, _ := p.rq.Node.Clusters.Cluster(cluster)
		return info.Environments
	}
	if sources, err = s.selection("from", p.From); err != nil {
		return nil, nil, err
	}
	if targets, err = s.selection("to", p.To); err != nil {
		return nil, nil, err
	}
	for _, d := range sources {
		if slices.Contains(targets, d) {
			return nil, nil, web.InvalidField("to", "deployment %q is both a source and a target", d.Key)
		}
	}
	return slices.DeleteFunc(sources, (*model.Deployment).IsWithdrawn), targets, nil
}

// selector finds the deployments of one package by names.
type selector struct {
	r   storage.Reader
	pkg string
	// all are the package's deployments that are not being deleted.
	all          []*model.Deployment
	environments func(cluster string) []string
	// places caches the results of placesOf.
	places map[string][]place
}

// place lists the names of a cluster in which a deployment is placed: its own first, and then its environments.
type place []string

// selection returns the deployments that the names in a field select. A name means a key or a group if there is one, and
// otherwise an environment or a cluster. A group is always taken whole.
func (s *selector) selection(field string, names []string) ([]*model.Deployment, error) {
	selected, groups := map[string]bool{}, map[string]bool{}
	var byPlace []*model.Deployment
	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(s.all), func(d *model.Deployment) bool { return d.Key != name && d.Group() != name })
		isKnown := len(found) > 0
		for _, d := range found {
			selected[d.Key], groups[d.Group()] = true, true
		}
		for i := 0; len(found) == 0 && i < len(s.all); i++ {
			places, err := s.placesOf(s.all[i])
			if err != nil {
				return nil, err
			}
			if slices.ContainsFunc(places, func(p place) bool { return slices.Contains(p, name) }) {
				byPlace, isKnown = append(byPlace, s.all[i]), true
			}
		}
		if !isKnown {
			return nil, web.InvalidField(field, "%q is no deployment or group of package %q, and no environment or cluster in which it has one", name, s.pkg)
		}
	}
	isElsewhere := func(p place) bool {
		return !slices.ContainsFunc(p, func(name string) bool { return slices.Contains(names, name) })
	}
	named := maps.Clone(groups)
	for _, d := range byPlace {
		isNamed := selected[d.Key] || d.Group() != "" && named[d.Group()]
		if at := slices.IndexFunc(s.places[d.Key], isElsewhere); at >= 0 && !isNamed {
			return nil, web.InvalidField(field, "deployment %q also runs in %s, and has one version everywhere; if you mean that, name it by its key", d.Key, s.places[d.Key][at][0])
		}
		selected[d.Key], groups[d.Group()] = true, true
	}
	return slices.DeleteFunc(slices.Clone(s.all), func(d *model.Deployment) bool {
		return !selected[d.Key] && (d.Group() == "" || !groups[d.Group()])
	}), nil
}

// placesOf returns where a deployment is placed. One that is placed nowhere yet counts as placed in its targets.
func (s *selector) placesOf(d *model.Deployment) ([]place, error) {
	if places, isKnown := s.places[d.Key]; isKnown {
		return places, nil
	}
	standsFor := map[string]string{}
	prefix := storage.UnitsOf(d.Key)
	err := storage.ScanPrefix(s.r, prefix, func(key, _ []byte) (bool, error) {
		cluster, _, _ := strings.Cut(string(key[len(prefix):]), "/")
		standsFor[cluster] = ""
		return true, nil
	})
	for _, placed := range d.PlacedOn {
		standsFor[placed.Cluster] = placed.For
	}
	if len(standsFor) == 0 {
		for _, target := range d.TargetEnvs {
			standsFor[target] = ""
		}
	}
	var places []place
	for _, cluster := range slices.Sorted(maps.Keys(standsFor)) {
		places = append(places, append(place{cluster, standsFor[cluster]}, s.environments(cluster)...))
	}
	s.places[d.Key] = places
	return places, err
}

// passedVersion returns the version to promote: the one that has passed in all sources, or without sources the one that
// the request names. If a source follows the latest, pins may get that as a new version.
func (p *promotion) passedVersion(r storage.Reader, pins *plans.Pins, sources, targets []*model.Deployment) (version string, _ error) {
	if len(p.From) == 0 {
		return *p.Version, nil
	}
	for _, target := range targets {
		if !slices.ContainsFunc(sources, func(d *model.Deployment) bool { return d.ClassKey == target.ClassKey }) {
			return "", notPassed("no source has tested class %s of deployment %q", target.ClassKey, target.Key)
		}
	}
	for i, d := range sources {
		subject, err := plans.ReadSubject(r, d.Key)
		if err != nil {
			return "", err
		}
		if why := subject.WhyNotPassed(p.rq.Node); why != "" {
			return "", notPassed("deployment %q %s", d.Key, why)
		}
		own, err := sourceVersion(r, pins, d)
		switch {
		case err != nil:
			return "", err
		case p.Version != nil && own != *p.Version:
			return "", notPassed("deployment %q runs version %s, not %s", d.Key, own, *p.Version)
		case i > 0 && own != version:
			return "", notPassed("deployment %q runs version %s, but %q runs %s", sources[0].Key, version, d.Key, own)
		}
		version = own
	}
	return version, nil
}

// sourceVersion returns the version that a source runs. A follower counts with the version of the latest, if that
// version has the same content or does not exist yet.
func sourceVersion(r storage.Reader, pins *plans.Pins, d *model.Deployment) (string, error) {
	if d.Pin() != "" {
		return d.Pin(), nil
	}
	latest, err := web.StoredDocuments{Reader: r}.GetPackage(context.Background(), d.PackageName)
	if err != nil {
		return "", err
	}
	version := latest.VersionName()
	if message := model.VersionProblem(version); message != "" {
		return "", notPassed("deployment %q follows the latest, whose version %s; release it with apply --version", d.Key, message)
	}
	digest, isKept, err := storage.ReadVersionDigest(r, d.PackageName, version)
	if digest != "" && digest != latest.ContentDigest() {
		return "", notPassed("deployment %q follows the latest, which differs from the stored version %s; release it with apply --version", d.Key, version)
	}
	if !isKept {
		pins.Snapshot(&latest)
	}
	return version, err
}

func notPassed(format string, args ...any) error {
	problem := model.Problem{Path: "from", Message: fmt.Sprintf(format, args...)}
	return &model.Error{Code: model.CodeConflict, Reason: model.ReasonNotPassed, Message: problem.String(), Problems: []model.Problem{problem}}
}
