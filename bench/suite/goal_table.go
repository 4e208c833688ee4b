package suite

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/bench"
)

// goalRow is a row of the table of goals: its text and the numbers in it.
type goalRow struct {
	work, must string
	parts      []goalPart
}

// goalPart is one number of a row, and the source of its measurement.
type goalPart struct {
	name            string
	atLeast, atMost *float64
	unit            string
	source          goalSource
	// bound explains what limits the number if it is missed, beyond what the measurement shows.
	bound string
	// beside is the format of Goal.Beside, for the measurements of others.
	beside string
	others []goalSource
}

func atLeast(name string, number float64, unit string, source goalSource) goalPart {
	return goalPart{name: name, atLeast: &number, unit: unit, source: source}
}

func atMost(name string, number float64, unit string, source goalSource) goalPart {
	return goalPart{name: name, atMost: &number, unit: unit, source: source}
}

func (p goalPart) boundBy(what string) goalPart {
	p.bound = what
	return p
}

// shownWith puts other measurements beside the promised one.
func (p goalPart) shownWith(format string, others ...goalSource) goalPart {
	p.beside, p.others = format, others
	return p
}

// withEtcd puts a figure of ours and the same figure of etcd beside the promised one.
func (p goalPart) withEtcd(experiment, figure string) goalPart {
	return p.shownWith("%s, etcd %s", ofFigure(experiment, figure), ofFigure(experiment, figure+bench.OfEtcd))
}

// withEtcdRatio is withEtcd for a promised ratio that etcd has too. It shows etcd's first.
func (p goalPart) withEtcdRatio(experiment, ratio, figure string) goalPart {
	return p.shownWith("etcd %s; %s, etcd %s", ofFigure(experiment, ratio+bench.OfEtcd), ofFigure(experiment, figure), ofFigure(experiment, figure+bench.OfEtcd))
}

// besideText returns Goal.Beside, or "" if a measurement is missing.
func (p goalPart) besideText(r *bench.Report) string {
	var values []any
	for _, source := range p.others {
		m, ok := source(r)
		if !ok {
			return ""
		}
		values = append(values, bench.ValueText(m.value, m.unit))
	}
	return fmt.Sprintf(p.beside, values...)
}

// Sections of bench/DESIGN.md.
const (
	boundPut   = `bound mostly by the processors: bench/DESIGN.md, "Where a put goes"`
	boundRead  = `bound by the processors: bench/DESIGN.md, "Where a read goes"`
	boundHuge  = `bound by pages: each put reaches one of its own; bench/DESIGN.md, "What bounds puts with many packages"`
	boundWatch = `bound by two processors for servers, clients and watchers: bench/DESIGN.md, "What bounds watching"`
	boundIdle  = `bound by heartbeats, each of which wakes threads: bench/DESIGN.md, "How cost grows"`
)

// goalTable returns all performance goals of the project, in display order.
func goalTable() []goalRow { return slices.Concat(storeGoals(), fleetGoals()) }

// fleetGoals returns the goals about orchestration.
func fleetGoals() []goalRow {
	const converging, resting, ratio = "leader peak memory while converging", "leader peak memory while nothing changes", ", large over small"
	converges := func(experiment string, most float64) goalPart {
		return atMost("memory while converging", most, "MiB", ofFigure(experiment, converging)).shownWith("at %s", ofFigure(experiment, "initial convergence"))
	}
	command := func(name string) goalPart {
		return atMost(name, packageGoal, "× of 100", ofFigure("package", "CPU for "+name+ratio)).shownWith("%s", ofFigure("package", "CPU for "+name+", large"))
	}
	shops := func(experiment string, more ...goalPart) []goalPart {
		return append([]goalPart{
			atMost("time", 12, "× of 100", ofFigure(experiment, shopsTime)),
			atMost("CPU", 12, "× of 100", ofFigure(experiment, shopsCPU)),
			atMost("failed rollouts and Unhealthy clusters", 0, "times", ofFigure(experiment, shopsFaults)),
			atMost("the first site runs", 0.1, "× all", ofFigure(experiment, shopsFirst)),
			atMost("memory", 1024, "MiB", ofFigure(experiment, shopsMemory)),
		}, more...)
	}
	return []goalRow{
		{"leader of 3 nodes, 1,000 clusters, 10,000 deployments", "640 MiB without page cache, no write at rest", []goalPart{
			converges("fleet", fleetMemoryGoal),
			atMost("memory at rest", fleetMemoryGoal, "MiB", ofFigure("fleet", resting)),
			atMost("writes at rest", bench.WritesGoal, "/s", ofFigure("fleet", "writes through Raft while nothing changes")).
				shownWith("p99 of a dry run %s", ofFigure("fleet", "p99 of a plan, its answer included")),
		}},
		{"CPU for a deployment with named targets, 1,000 clusters", "1.3 × with 100 clusters, without probes and drift", []goalPart{
			atMost("", fleetCostGoal, "× of 100", ofFigure("fleet", "CPU for a deployment with named targets"+ratio)).
				shownWith("with probes and drift %s", ofFigure("fleet", "… with probes and drift")),
		}},
		{"1 node, 200 clusters, each with its Kubernetes, 600 deployments", "the chart's memory limit; a deployment does not depend on other clusters", []goalPart{
			converges("platform", platformMemoryGoal),
			atMost("calls for a deployment with named targets", fleetCostGoal, "× of 20", ofFigure("platform", "calls for a deployment with named targets"+ratio)),
			atMost("time to RUNNING beside one that hangs", platformHangGoal, "× without", ofFigure("platform", "time to RUNNING beside a Kubernetes that hangs, over without")),
		}},
		{"3 nodes, 1,000 sites with agents", "little more than direct clusters cost", []goalPart{
			atMost("more memory of a node", 250, "MiB", ofFigure("agents", agentsMemory)),
			atMost("all back after a restart of all nodes", 60, "s", ofFigure("agents", agentsBack)),
			atMost("an idle agent", 50, "MiB", ofFigure("agents", agentMemory)),
			atMost("invoke, with 10 ms round trips", 1.5, "× direct", ofFigure("agents", agentInvoke)),
		}},
		{"1 node, 200 watched clusters, 600 deployments", "a crash shows at once", []goalPart{
			atMost("from a crash to the unit's state", 3, "s", ofFigure("watched", watchedCrash)).
				shownWith("deployed at %s; at rest %s", ofFigure("watched", watchedConverge), ofFigure("watched", watchedRest)),
		}},
		{"1 node, one class at 500 sites", "13 × at 50 sites; a site does not depend on the others", []goalPart{
			atMost("first deployment, CPU", 13, "× of 50", ofFigure("everywhere", everywhereCosts[0].Name+ratio)),
			atMost("first deployment, Raft log", 13, "× of 50", ofFigure("everywhere", everywhereCosts[1].Name+ratio)),
			atMost("waves of 10 %, CPU", 13, "× of 50", ofFigure("everywhere", everywhereCosts[2].Name+ratio)),
			atMost("waves of 10 %, Raft log", 13, "× of 50", ofFigure("everywhere", everywhereCosts[3].Name+ratio)),
			atMost("calls to others for one more site", 0, "calls", ofFigure("everywhere", everywhereOneMore)),
			atMost("memory", 1024, "MiB", ofFigure("everywhere", everywhereMemory)),
		}},
		{"1 node, ten classes at 1,000 sites with agents", "12 × at 100 sites; a small change does not wait", shops("shops",
			atMost("a new deployment meanwhile", 3, "× at rest", ofFigure("shops", shopsNew)),
			atMost("a rollback meanwhile", 3, "× at rest", ofFigure("shops", shopsRollback)))},
		{"the same, connected directly", "12 × at 100 sites; a new leader goes on", shops("direct shops",
			atMost("with a killed leader", 1.25, "× without", ofFigure("direct shops", shopsKilled)))},
		{"1 node, one class at 10,000 sites with agents", "no false alarm; 8 GiB", []goalPart{
			atMost("failed rollouts and Unhealthy clusters", 0, "times", ofFigure("sites", shopsFaults)).shownWith("with %s", ofFigure("sites", sitesSimulated)),
			atMost("memory", sitesMemoryGoal, "MiB", ofFigure("sites", sitesMemory)).shownWith("in proportion to %s", ofFigure("sites", sitesSimulated)),
		}},
		{"a release by a leader with a tenth of a processor, 300 sites", "no site is blamed, and the alert fires", []goalPart{
			atMost("rollbacks, moves and failures", 0, "times", ofFigure("starved leader", starvedHarm)),
			atLeast("lag", 0.3, "s/s", ofFigure("starved leader", starvedLag)),
			atMost("a dead site is found", 240, "s", ofFigure("starved leader", starvedFound)),
		}},
		{"1 node, 30 sites with agents and 100,000 objects each", "a day's backup costs 3 s of CPU a site; 1 GiB", []goalPart{
			atMost("CPU", 3, "s", ofFigure("sales", salesCPU)).shownWith("%s a site", ofFigure("sales", salesBytes)),
			atMost("memory", 1024, "MiB", ofFigure("sales", salesMemory)),
		}},
		{"1 node, 200 prices for 1,000 sites with agents", "all have them in 5 minutes; 1 GiB; no writes at rest", []goalPart{
			atMost("time", 300, "s", ofFigure("prices", pricesTime)),
			atMost("memory", 1024, "MiB", ofFigure("prices", pricesMemory)),
			atMost("writes at rest", 0, "times", ofFigure("prices", pricesWrites)),
		}},
		{"1 node, 1,000 sites that sell once a minute", "99 % in a file within 3 minutes; half a processor, 200 MiB, no writes; 12 × at 100 sites", []goalPart{
			atMost("p99", 180, "s", ofFigure("changes", changesDelay)),
			atMost("more CPU", 0.5, "s/s", ofFigure("changes", changesCPU)),
			atMost("more memory", 200, "MiB", ofFigure("changes", changesMemory)),
			atMost("writes", 0, "times", ofFigure("changes", changesWrites)),
			atMost("CPU", 12, "× of 100", ofFigure("changes", changesCost)),
		}},
		{"1 node, backups of objects", "12 × the time and 1.5 × the memory for 10 × the objects; 1.5 × to RUNNING", []goalPart{
			atMost("100,000 objects, time", 12, "× of 10,000", ofFigure("backups", backupTime)),
			atMost("100,000 objects, memory", 1.5, "× of 10,000", ofFigure("backups", backupMemory)),
			atMost("a new deployment while 200 sites are backed up", 1.5, "× at rest", ofFigure("backups", backupDelay)),
		}},
		{"CPU for a package with 1,000 classes and deployments", "13 × with 100", []goalPart{command("apply"), command("plan"), command("diff")}},
		{"commands, routes and the Go client, with 10,000 packages or 1,000 sites", "13 × with a tenth", []goalPart{
			atMost("", widthGoal, "× of a tenth", ofFigure("width", widthWorst)),
		}},
	}
}

// storeGoals returns the goals about documents, nodes and the program.
func storeGoals() []goalRow {
	leader, follower := viaName(bench.ViaLeader), viaName(bench.ViaFollower)
	put := func(nodes, clients int) string { return suiteRun("put", nodes, clients) }
	get := func(nodes int) string { return suiteRun("get", nodes, manyClients) }
	return []goalRow{
		{"put, 3 nodes, at the leader", "2 × etcd of 3; 1.5 × with 256 clients", []goalPart{
			atLeast("64 clients", 2, "× etcd", ofRatio(put(3, manyClients), leader, bench.EtcdName)).boundBy(boundPut),
			atLeast("256 clients", 1.5, "× etcd", ofRatio(put(3, maxSuiteClients), leader, bench.EtcdName)).boundBy(boundPut),
		}},
		{"put, 3 nodes, 1 client: median latency", "1.1 × etcd", []goalPart{
			atMost("", 1.1, "× etcd", ofMedianLatency(put(3, aloneClients), leader, bench.EtcdName)),
		}},
		{"put, 3 nodes, through a follower", "0.9 × through the leader", []goalPart{
			atLeast("64 clients", 0.9, "× leader", ofRatio(put(3, manyClients), follower, leader)).shownWith("etcd %s; %s, etcd %s",
				ofRatio(put(3, manyClients), follower+bench.OfEtcd, bench.EtcdName), ofRate(put(3, manyClients), follower), ofRate(put(3, manyClients), follower+bench.OfEtcd)),
		}},
		{"put, 1 node", "1.6 × etcd of 1; 1.5 × with 256 clients", []goalPart{
			atLeast("64 clients", 1.6, "× etcd", ofRatio(put(1, manyClients), leader, bench.EtcdName)).boundBy(boundPut).
				shownWith("%s, etcd %s", ofRate(put(1, manyClients), leader), ofRate(put(1, manyClients), bench.EtcdName)),
			atLeast("256 clients", 1.5, "× etcd", ofRatio(put(1, maxSuiteClients), leader, bench.EtcdName)).boundBy(boundPut),
		}},
		{"get, linearizable, 3 nodes, spread over all, 64 clients", "2.5 × etcd, linearizable", []goalPart{
			atLeast("", 2.5, "× etcd", ofRatio(get(3), viaName(bench.ViaAll), bench.EtcdName)).boundBy(boundRead),
		}},
		{"get, 1 node, 64 clients", "0.8 × plain HTTP from memory", []goalPart{
			atLeast("", 0.8, "× plain", ofRatio(get(1), linearizable, bench.PlainName)),
		}},
		{"p99 of get while puts run at half their maximum", "3 × p99 of get alone", []goalPart{
			atMost("", bench.ReadsGoal, "× alone", ofFigure("reads under writes", "p99 of a get, under puts over alone")).boundBy(boundRead).
				withEtcdRatio("reads under writes", "p99 of a get, under puts over alone", "p99 of a get under puts"),
		}},
		{"90 % gets, 10 % puts, 100 watchers, 3 nodes, 100,000 documents", "2 × etcd of 3, and no slower reads; deployments are ours alone", []goalPart{
			atLeast("64 clients", bench.MixedGoal, "× etcd", ofFigure("mixed load", "operations, over those of etcd")),
			atMost("p99 of a get", bench.MixedReadsGoal, "× etcd", ofFigure("mixed load", "p99 of a get, over that of etcd")),
			atLeast("while deployments are rolled out", bench.MixedRolloutGoal, "× without", ofFigure("mixed load", "operations while deployments are rolled out, over those without")),
		}},
		{"get with a token, linearizable, 3 nodes, 64 clients", "0.95 × without one, of an open control plane", []goalPart{
			atLeast("", bench.TokensGoal, "× open", ofFigure("tokens", "gets with a token, over those without")),
		}},
		{"list: page of 100 out of 100,000", "1.3 × the same page out of 1,000", []goalPart{
			atMost("without a filter", bench.ScaleListGoal, "× of 1,000", ofFigure("scale", "time of a page, large over small")),
			atMost("with a tag filter", bench.ScaleListGoal, "× of 1,000", ofFigure("scale", "time of a page by tag, large over small")),
		}},
		{"put, 3 nodes, with 200,000 documents stored", "1.6 × etcd of 3", []goalPart{
			atLeast("", bench.ManyPackagesGoal, "× etcd", ofFigure("many packages", bench.ManyPackagesFigure)).boundBy(boundHuge).withEtcd("many packages", "puts"),
		}},
		{"put with 1,000,000 documents stored", "as many as etcd; 0.8 × with 1,000 stored", []goalPart{
			atLeast("against etcd", bench.ScaleEtcdGoal, "× etcd", ofFigure("scale", bench.ScaleEtcdFigure)).boundBy(boundHuge),
			atLeast("against few", bench.ScalePutGoal, "× of 1,000", ofFigure("scale", "puts, huge over small")).boundBy(boundHuge).
				withEtcdRatio("scale", "puts, huge over small", "puts, huge"),
		}},
		{"memory, 100,000 documents of 2 KiB", "256 MiB resident per node, without page cache", []goalPart{
			atMost("", bench.MemoryGoal, "MiB", ofFigure("memory", "memory without mapped files, largest")),
		}},
		{"watch: 1,000 watchers, 1,000 changes/s", "every change to every watcher, no later than in etcd, and no fewer puts", []goalPart{
			atMost("watchers that lost changes", 0, "watchers", ofFigure("watch", "watchers that lost changes")),
			atMost("p99 delay against etcd", 1, "× etcd", ofFigure("watch", "p99 delay of a change, over that of etcd")).boundBy(boundWatch).
				withEtcd("watch", "p99 delay of a change"),
			atLeast("puts against etcd", 1, "× etcd", ofFigure("watch", "puts beside watchers, over those of etcd")).
				shownWith("lost %s, etcd %s", ofFigure("watch", "puts lost to watchers"), ofFigure("watch", "puts lost to watchers"+bench.OfEtcd)),
		}},
		{"leader gone: gap in acknowledged writes", "killed: median 1.0 s; SIGTERM: 100 ms and 0 failed", []goalPart{
			atMost("killed", bench.KillGoal, "ms", ofFigure("failover", "gap in acknowledged writes after a kill of the leader")),
			atMost("SIGTERM", bench.StopGoal, "ms", ofFigure("failover", "gap in acknowledged writes after a stop of the leader")),
			atMost("failed by SIGTERM", 0, "writes", ofFigure("failover", "writes that failed at every node after a stop of the leader")),
		}},
		{"start of a node with 100,000 documents to ready", "3 s, also after a loss of power", []goalPart{
			atMost("clean stop", bench.ReadyGoal, "s", ofFigure("restart", "ready after a stop")),
			atMost("power lost", bench.ReadyGoal, "s", ofFigure("restart", "ready after a loss of power")),
		}},
		{"idle cluster of 3", "no more CPU than etcd, and 64 MiB resident per node", []goalPart{
			atMost("CPU against etcd", 1, "× etcd", ofFigure("idle", "CPU of the busiest node, over that of etcd")).boundBy(boundIdle).
				withEtcd("idle", "CPU of the busiest node"),
			atMost("memory", bench.IdleMemoryGoal, "MiB", ofFigure("idle", "memory of the largest node")),
		}},
		{"binary", "one static file", []goalPart{
			atLeast("static", 1, bench.UnitYesNo, ofFigure("binary", "statically linked")).shownWith("%s", ofFigure("binary", "size of the executable")),
		}},
	}
}

// goalsOf compares what was promised with what is in the report.
func goalsOf(r *bench.Report) []bench.Goal {
	var goals []bench.Goal
	for _, row := range goalTable() {
		for _, part := range row.parts {
			p := bench.Goal{
				Work: row.work, Must: row.must, Part: part.name,
				AtLeast: part.atLeast, AtMost: part.atMost, Unit: part.unit,
			}
			if m, ok := part.source(r); ok {
				m.in(p.Unit).record(&p)
				p.Beside = part.besideText(r)
				if !p.Met {
					p.Note = joinNotes(p.Note, part.bound)
				}
			}
			goals = append(goals, p)
		}
	}
	return goals
}
