package model

// Adoption is the takeover state of a unit that the legacy package manager created. The id of such
// a unit is not derived from what it runs.
type Adoption string

const (
	// AdoptionOpen: as soon as the deployment's plan has a unit in this cluster, the adopted unit
	// counts as that unit. Until then it is left unchanged.
	AdoptionOpen Adoption = "open"
	// AdoptionHeld: the legacy package manager replaced the unit with another. It is left unchanged
	// until its deployment is deleted.
	AdoptionHeld Adoption = "held"
)
