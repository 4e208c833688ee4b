package model

// Replicas is the desired number of replicas of each function in each cluster, unless the function
// sets its own. The number is Target if set, otherwise Min, and at most Max.
type Replicas struct {
	Min    *uint32 `json:"min,omitempty"`
	Max    *uint32 `json:"max,omitempty"`
	Target *uint32 `json:"target,omitempty"`
}

// Least returns the minimum number of replicas, or nil if none is set.
func (r *Replicas) Least() *uint32 {
	if r.Target != nil {
		return r.Target
	}
	return r.Min
}

func (c *checker) deploymentReplicas(r *Replicas) {
	if r == nil {
		return
	}
	c.enter("replicas")
	defer c.leave()
	above := func(a, b *uint32) bool { return a != nil && b != nil && *a > *b }
	if above(r.Min, r.Max) {
		c.reportAt("max", "is %d, less than min, which is %d", *r.Max, *r.Min)
	}
	if above(r.Min, r.Target) {
		c.reportAt("target", "is %d, less than min, which is %d", *r.Target, *r.Min)
	}
	if above(r.Target, r.Max) {
		c.reportAt("target", "is %d, more than max, which is %d", *r.Target, *r.Max)
	}
}
