package model

// Placement controls which clusters a deployment may run in and which it prefers. It filters and
// ranks the candidates that follow from target_envs, or from its absence.
type Placement struct {
	// Everywhere runs the deployment in every cluster that matches, each with its own objects. It is the first
	// field, so that the state machine finds it without decoding.
	Everywhere bool `json:"everywhere,omitempty"`
	// Clusters is the number of clusters to run in if the deployment does not name them. The
	// default is as many as its availability requires.
	Clusters *uint32 `json:"clusters,omitempty"`
	// Selector lists labels that a cluster must have. Requirements allow more complex conditions.
	Selector     map[string]string  `json:"selector,omitempty"`
	Requirements []LabelRequirement `json:"requirements,omitempty"`
	// Spread lists constraints that keep the chosen clusters apart, the most important first.
	Spread []SpreadConstraint `json:"spread,omitempty"`
	// Affinity attracts the deployment to clusters that run certain other deployments. AntiAffinity
	// keeps it away from such clusters.
	Affinity     []AffinityTerm `json:"affinity,omitempty"`
	AntiAffinity []AffinityTerm `json:"anti_affinity,omitempty"`
	// Weights replace the weight of clusters for this deployment.
	Weights map[string]uint32 `json:"weights,omitempty"`
}

// LabelRequirement is one condition on a cluster's labels.
type LabelRequirement struct {
	Key      string        `json:"key"`
	Operator LabelOperator `json:"operator"`
	// Values is used by In and NotIn, and is empty for the other operators.
	Values []string `json:"values,omitempty"`
}

// LabelOperator is how a LabelRequirement compares. A cluster without the label
// satisfies NotIn and DoesNotExist.
type LabelOperator string

const (
	LabelIn           LabelOperator = "In"
	LabelNotIn        LabelOperator = "NotIn"
	LabelExists       LabelOperator = "Exists"
	LabelDoesNotExist LabelOperator = "DoesNotExist"
)

// SpreadConstraint spreads a deployment's clusters over the values of a label,
// zone or region for instance.
type SpreadConstraint struct {
	Label string `json:"label"`
	// MaxSkew is the largest allowed difference in the number of clusters between any two values of
	// the label. The default is 1.
	MaxSkew *uint32 `json:"max_skew,omitempty"`
	// Required means that the deployment uses fewer clusters rather than exceed the maximum skew.
	// Otherwise the skew is kept as small as possible.
	Required bool `json:"required,omitempty"`
}

// AffinityTerm selects other deployments: all deployments of a class, or a single one. Exactly one
// of Class and Deployment is set.
type AffinityTerm struct {
	// Class is PACKAGE.CLASS, or a class of the deployment's own package.
	Class string `json:"class,omitempty"`
	// Deployment is a deployment's key.
	Deployment string `json:"deployment,omitempty"`
	// Required means that only clusters that satisfy the term are candidates. Otherwise the term is
	// a preference with Weight, from 1 to 100 (default 50).
	Required bool    `json:"required,omitempty"`
	Weight   *uint32 `json:"weight,omitempty"`
}

// Failover configures what happens when one of a deployment's clusters is lost.
type Failover struct {
	// Enabled moves the units of a lost cluster to another cluster.
	Enabled bool `json:"enabled"`
	// Toleration is how long a cluster must be unhealthy before units move. If unset, the policy's
	// value applies (5 minutes by default).
	Toleration *Duration `json:"toleration,omitempty"`
	// Backups lists clusters that replace lost targets, in order, even when the deployment is first
	// placed. If empty, any candidate is used.
	Backups []string `json:"backups,omitempty"`
	// Failback moves units back to a targeted cluster or environment once it has recovered. The default
	// is true. Units never move back to a cluster that the planner chose freely.
	Failback *bool `json:"failback,omitempty"`
}
