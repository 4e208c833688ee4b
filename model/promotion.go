package model

import "time"

// Promotion asks to pin deployments of one package to a version. Each name in From and To is the key of a deployment, a
// group, an environment or a cluster.
type Promotion struct {
	// From selects the deployments in which the version must have passed. Without it, Version is pinned untested.
	From []string `json:"from,omitempty"`
	To   []string `json:"to"`
	// Version is optional with From, and the sources must then run it. Latest removes the pins.
	Version *string `json:"version,omitempty"`
}

// DecodePromotion is DecodePackage for a promotion.
func DecodePromotion(data []byte, f Format) (Promotion, []string, error) {
	var p Promotion
	unknown, err := decodeDocument(data, f, &p, p.check)
	if err != nil {
		return Promotion{}, unknown, err
	}
	return p, unknown, nil
}

func (p *Promotion) check() problems {
	var c checker
	c.each("from", p.From, MaxEntries, environmentProblem)
	c.each("to", p.To, MaxEntries, environmentProblem)
	if len(p.To) == 0 {
		c.reportAt("to", "must name a deployment, a group, an environment or a cluster")
	}
	switch {
	case p.From != nil && len(p.From) == 0:
		c.reportAt("from", "must not be empty; leave it out to pin a version without a source")
	case p.Version == nil && len(p.From) == 0:
		c.reportAt("version", "is required without a source")
	case p.Version == nil, *p.Version == Latest && len(p.From) == 0:
	case VersionProblem(*p.Version) != "":
		c.reportAt("version", "%s", VersionProblem(*p.Version))
	}
	return c.problems
}

// PromotionResult says what a promotion has changed, or would change.
type PromotionResult struct {
	Package string `json:"package"`
	// Version is the new pin, or Latest.
	Version string `json:"version"`
	// Stored is false for a dry run.
	Stored      bool                 `json:"stored"`
	Deployments []PromotedDeployment `json:"deployments"`
	Warnings    []string             `json:"warnings,omitempty"`
}

// PromotedDeployment is one target of a promotion.
type PromotedDeployment struct {
	Key string `json:"key"`
	// PreviousVersion is the pin before the promotion, or Latest.
	PreviousVersion string `json:"previous_version"`
	// Changed is false if the deployment was pinned so already.
	Changed    bool   `json:"changed"`
	Generation uint64 `json:"generation"`
	// EndsRollback is the revision to which the deployment had been rolled back, or 0. RestoredFields are the fields
	// that keep the values of that revision.
	EndsRollback   uint64   `json:"ends_rollback,omitempty"`
	RestoredFields []string `json:"restored_fields,omitempty"`
	// Paused means that no cluster changes until a user resumes the rollout.
	Paused bool `json:"paused,omitzero"`
	// Plan is complete in a dry run. Otherwise it lacks the units, and the reasons for each cluster.
	Plan Plan `json:"plan"`
}

// VersionStatus describes a stored version of a package, and where it is used.
type VersionStatus struct {
	Version   string    `json:"version"`
	Digest    string    `json:"digest"`
	CreatedAt time.Time `json:"created_at"`
	ChangedBy
	// Latest means that the package has this version and its content.
	Latest bool `json:"latest"`
	// PinnedBy and RolledBackIn hold keys of deployments.
	PinnedBy     []string      `json:"pinned_by"`
	RolledBackIn []string      `json:"rolled_back_in"`
	RunsIn       []VersionSpan `json:"runs_in"`
}

// VersionSpan counts the clusters of one environment that run a version.
type VersionSpan struct {
	// Environment is the name of the cluster if that has no environment.
	Environment string `json:"environment"`
	// Clusters is how many run the version, out of the Total that have units of the package. Offline is how many of
	// the former do not answer, so that only their last report is known.
	Clusters int `json:"clusters"`
	Total    int `json:"total"`
	Offline  int `json:"offline"`
}

// RunsVersion reports whether the unit is known to run its PackageVersion. It is false while a change is on its way.
func (u *UnitStatus) RunsVersion() bool {
	return u.PackageVersion != "" && u.Phase == UnitRunning && u.Runs == ""
}
