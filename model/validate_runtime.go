package model

// maxQualifiedLength bounds "<package>.<class>".
const maxQualifiedLength = 2*MaxNameLength + 1

// Validate returns every rule that the runtime state breaks.
func (s *RuntimeState) Validate() []Problem {
	found := s.check()
	return found.result()
}

func (s *RuntimeState) check() problems {
	var c checker
	c.runtimeState(s)
	return c.problems
}

func (c *checker) runtimeState(s *RuntimeState) {
	c.name("key", s.Key)
	c.reference("class_key", s.ClassKey)
	c.reference("deployment_id", s.DeploymentID)
	c.line("status", s.Status)
	c.line("health", s.Health)
	c.enter("metrics")
	c.runtimeMetrics(s.Metrics)
	c.leave()
}

func (c *checker) runtimeMetrics(m RuntimeMetrics) {
	c.amount("cpu_usage", m.CPUUsage)
	c.amount("memory_usage", m.MemoryUsage)
	c.amount("average_latency", m.AverageLatency)
}

// reference checks a required name that another system chose.
func (c *checker) reference(member, value string) {
	switch {
	case value == "":
		c.reportAt(member, requiredText)
	case len(value) > maxQualifiedLength:
		c.reportAt(member, "must be at most %d characters, got %d", maxQualifiedLength, len(value))
	default:
		c.line(member, value)
	}
}
