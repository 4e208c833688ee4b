package model

import "github.com/oprc/oprc-pm/model/internal/decode"

// Validate returns every rule that the deployment breaks by itself. Whether its package and class
// exist is checked when the change is committed. Call SetDefaults first.
func (d *Deployment) Validate() []Problem {
	found := d.check()
	return found.result()
}

func (d *Deployment) check() problems {
	var c checker
	c.deployment(d)
	return c.problems
}

// deployments checks the deployments that came in one document. packageName is
// the document's name and classes are the keys of its classes.
func (c *checker) deployments(deployments []Deployment, packageName string, classes *seen) {
	if !c.size("deployments", len(deployments), MaxDeployments) {
		return
	}
	var keys seen
	c.enter("deployments")
	defer c.leave()
	for i := range deployments {
		d := &deployments[i]
		c.enterIndex(i)
		c.deployment(d)
		if d.Key != "" && !keys.add(d.Key) {
			c.reportAt("key", "%s is used a second time", decode.Quote(d.Key))
		}
		usesThisPackage := d.PackageName == packageName && d.Pin() == ""
		if usesThisPackage && classes.lacks(d.ClassKey) && nameProblem(d.ClassKey) == "" {
			c.notDefined("class_key", "class", d.ClassKey, classes)
		}
		c.leave()
	}
}

func (c *checker) deployment(d *Deployment) {
	c.name("key", d.Key)
	c.name("package_name", d.PackageName)
	c.name("class_key", d.ClassKey)
	c.pin(d)
	c.eachOnce("target_envs", d.TargetEnvs, MaxTargetEnvironments, environmentProblem)
	c.each("available_envs", d.AvailableEnvs, MaxTargetEnvironments, environmentProblem)
	c.requirements(&d.NFRRequirements)
	c.templates(d.EnvTemplates)
	c.overrides(d.EnvOverrides)
	c.functionSpecs(d.Functions)
	c.deploymentReplicas(d.Replicas)
	c.odgm(d.ODGM)
	c.volume(d)
	c.telemetry(d.Telemetry)
	c.classLabel(d)
	c.placement(d)
	c.failover(d)
	c.rollout(d)
	c.backup(d.Backup)
}

func (c *checker) requirements(r *NFRRequirements) {
	c.enter("nfr_requirements")
	defer c.leave()
	c.atLeastOne("min_throughput_rps", r.MinThroughputRPS)
	c.percentage("availability", r.Availability)
	c.percentage("cpu_utilization_target", r.CPUUtilizationTarget)
}

// environmentKey checks a key of a map over environments.
func (c *checker) environmentKey(key string) {
	if message := environmentProblem(key); message != "" {
		c.reportAt(key, "the name of the environment %s", message)
	}
}

func (c *checker) templates(templates map[string]string) {
	if !c.size("env_templates", len(templates), MaxTargetEnvironments) {
		return
	}
	c.enter("env_templates")
	defer c.leave()
	for _, env := range sortedKeys(templates) {
		c.environmentKey(env)
		c.line(env, templates[env])
	}
}

func (c *checker) functionSpecs(specs []FunctionDeploymentSpec) {
	if !c.size("functions", len(specs), MaxFunctions) {
		return
	}
	c.enter("functions")
	defer c.leave()
	for i := range specs {
		spec := &specs[i]
		c.enterIndex(i)
		c.name("function_key", spec.FunctionKey)
		c.text("description", spec.Description)
		c.optionalLine("available_location", spec.AvailableLocation)
		if spec.QoSRequirement != nil {
			c.enter("qos_requirement")
			c.fraction("availability", &spec.QoSRequirement.Availability)
			c.leave()
		}
		c.provision(spec.ProvisionConfig)
		c.textMap("config", spec.Config)
		c.variables("config", spec.Config)
		c.secrets(spec.ProvisionConfig, spec.Secrets, spec.PullSecrets)
		c.leave()
	}
}

func (c *checker) odgm(o *ODGMDataSpec) {
	if o == nil {
		return
	}
	c.enter("odgm")
	defer c.leave()
	c.each("collections", o.Collections, MaxEntries, collectionProblem)
	c.atLeastOne("partition_count", o.PartitionCount)
	c.atLeastOne("replica_count", o.ReplicaCount)
	c.replicas("partition_count", o.PartitionCount)
	c.replicas("replica_count", o.ReplicaCount)
	c.optionalLine("shard_type", o.ShardType)
	c.optionalLine("log", o.Log)
	c.textMap("options", o.Options)
	if o.ZenohMode != nil {
		c.oneOf("zenoh_mode", *o.ZenohMode, []string{"peer", "client", "router"})
	}
	c.nodeIDs(o.EnvNodeIDs)
	c.gridLimit("cpu_limit", o.CPULimit, cpuProblem)
	c.gridLimit("memory_limit", o.MemoryLimit, memoryProblem)
}

func (c *checker) gridLimit(member string, limit *Quantity, problem func(q Quantity, milli int64, isLimit bool) string) {
	switch milli, ok := c.quantity(member, limit); {
	case !ok:
	case milli == 0:
		c.reportAt(member, "must be above 0; leave it out for no limit")
	case problem(*limit, milli, true) != "":
		c.reportAt(member, "%s", problem(*limit, milli, true))
	}
}

func collectionProblem(name string) string {
	if name == "" {
		return "must not be empty"
	}
	return lineProblem(name, MaxLineLength)
}

func (c *checker) nodeIDs(ids map[string][]uint64) {
	if !c.size("env_node_ids", len(ids), MaxTargetEnvironments) {
		return
	}
	c.enter("env_node_ids")
	defer c.leave()
	for _, env := range sortedKeys(ids) {
		c.environmentKey(env)
		c.size(env, len(ids[env]), MaxEntries)
	}
}

func (c *checker) telemetry(t *TelemetryConfig) {
	if t == nil {
		return
	}
	c.enter("telemetry")
	defer c.leave()
	c.fraction("sampling_rate", t.SamplingRate)
	c.optionalLine("service_name", t.ServiceName)
	c.textMap("resource_attributes", t.ResourceAttributes)
	c.attributes("resource_attributes", t.ResourceAttributes)
}
