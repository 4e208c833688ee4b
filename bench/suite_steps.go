package bench

import "time"

// suiteSteps returns the steps in the order of measuring. Steps that depend most on a quiet machine
// and an empty disk come first.
func suiteSteps() []suiteStep {
	lists, puts := splitScale(suiteScale())
	smokeLists, smokePuts := splitScale(SmokeScaleOptions())
	smokeRestart := SmokeRestartOptions()
	smokeRestart.NoJoin = true
	reads, smokeReads, smokeWatch, smokeIdle := DefaultReadsOptions(), SmokeReadsOptions(), SmokeWatchOptions(), SmokeIdleOptions()
	reads.etcd, smokeReads.etcd, smokeWatch.etcd, smokeIdle.etcd = true, true, true, true
	return []suiteStep{
		{name: "put", seconds: 110, smokeSeconds: 12, run: suitePuts},
		{name: "get", seconds: 55, smokeSeconds: 8, run: suiteGets},
		experimentStep("reads", 65, 5, reads, smokeReads),
		experimentStep("mixed", 90, 10, DefaultMixedOptions(), SmokeMixedOptions()),
		experimentStep("tokens", 30, 3, DefaultTokensOptions(), SmokeTokensOptions()),
		experimentStep("list", 45, 4, lists, smokeLists),
		experimentStep("memory", 30, 3, suiteMemory(), SmokeMemoryOptions()),
		experimentStep("watch", 105, 8, suiteWatch(), smokeWatch),
		experimentStep("failover", 45, 7, suiteFailover(), SmokeFailoverOptions()),
		experimentStep("restart", 45, 5, suiteRestart(), smokeRestart),
		experimentStep("idle", 22, 5, suiteIdle(), smokeIdle),
		experimentStep("snapshot", 25, 4, suiteSnapshot(), SmokeSnapshotOptions()),
		experimentStep("deploy", 15, 4, DefaultDeployOptions(), SmokeDeployOptions()),
		experimentStep("fleet", 150, 5, suiteFleet(), smokeFleet()),
		experimentStep("platform", 70, 4, suitePlatform(), smokePlatform()),
		experimentStep("agents", 150, 6, suiteAgents(), smokeAgents()),
		experimentStep("watched", 220, 3, suiteWatched(), smokeWatched()),
		experimentStep("everywhere", 220, 12, suiteEverywhere(), smokeEverywhere()),
		experimentStep("shops", 600, 10, suiteShops(true), smokeShops(true)),
		experimentStep("shops-direct", 700, 10, suiteShops(false), smokeShops(false)),
		experimentStep("shops-cost", 140, 4, suiteShopsCost(), smokeShopsCost()),
		experimentStep("starved", 550, 30, suiteStarved(), smokeStarved()),
		experimentStep("backups", 190, 6, suiteObjectBackups(), smokeObjectBackups()),
		experimentStep("sales", 700, 4, suiteSales(), smokeSales()),
		experimentStep("prices", 300, 4, suitePrices(), smokePrices()),
		experimentStep("changes", 1200, 10, suiteChanges(), smokeChanges()),
		experimentStep("package", 40, 4, suitePackage(), smokePackage()),
		experimentStep("binary", 1, 1, BinaryOptions{}, BinaryOptions{}),
		experimentStep("scale", 235, 5, puts, smokePuts),
	}
}

// The following are the experiments shortened for the suite. They keep the promised sizes, but have
// fewer turns and shorter rests than when run alone.

func suiteScale() ScaleOptions {
	o := DefaultScaleOptions()
	o.Lists.Duration, o.Puts.Duration = 1500*time.Millisecond, 2*time.Second
	return o
}

// splitScale splits the experiment into two steps.
func splitScale(o ScaleOptions) (lists, puts ScaleOptions) {
	lists, puts = o, o
	lists.Huge, puts.Large, puts.etcd = 0, 0, true
	return lists, puts
}

func suiteMemory() MemoryOptions {
	o := DefaultMemoryOptions()
	o.Rest, o.Reads.Duration = 2*time.Second, 3*time.Second
	return o
}

func suiteWatch() WatchOptions {
	o := DefaultWatchOptions()
	// etcd's watchers fall behind by a quarter of a minute.
	o.Puts.Duration, o.Limit, o.etcd = 3*time.Second, 2*time.Minute, true
	return o
}

func suiteFailover() FailoverOptions {
	o := DefaultFailoverOptions()
	o.Kills, o.Stops = 5, 5
	return o
}

func suiteRestart() RestartOptions {
	o := DefaultRestartOptions()
	o.NoJoin = true
	return o
}

func suiteIdle() IdleOptions {
	o := DefaultIdleOptions()
	o.Settle, o.Quiet, o.etcd = 3*time.Second, 12*time.Second, true
	return o
}

func suiteSnapshot() SnapshotOptions {
	o := DefaultSnapshotOptions()
	o.Turns, o.Puts.Duration = 2, 2*time.Second
	return o
}
