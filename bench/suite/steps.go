package suite

import (
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// suiteSteps returns the steps in the order of measuring. Steps that depend most on a quiet machine
// and an empty disk come first.
func suiteSteps() []suiteStep {
	// The experiments keep the promised sizes, but have fewer turns and shorter rests than when run alone.
	scale := bench.DefaultScaleOptions()
	scale.Lists.Duration, scale.Puts.Duration = 1500*time.Millisecond, 2*time.Second
	lists, puts := splitScale(scale)
	smokeLists, smokePuts := splitScale(bench.SmokeScaleOptions())

	reads, smokeReads := bench.DefaultReadsOptions(), bench.SmokeReadsOptions()
	reads.Etcd, smokeReads.Etcd = true, true

	memory := bench.DefaultMemoryOptions()
	memory.Rest, memory.Reads.Duration = 2*time.Second, 3*time.Second

	watch, smokeWatch := bench.DefaultWatchOptions(), bench.SmokeWatchOptions()
	watch.Etcd, smokeWatch.Etcd = true, true
	// etcd's watchers fall behind by a quarter of a minute.
	watch.Puts.Duration, watch.Limit = 3*time.Second, 2*time.Minute

	failover := bench.DefaultFailoverOptions()
	failover.Kills, failover.Stops = 5, 5

	restart, smokeRestart := bench.DefaultRestartOptions(), bench.SmokeRestartOptions()
	restart.NoJoin, smokeRestart.NoJoin = true, true

	idle, smokeIdle := bench.DefaultIdleOptions(), bench.SmokeIdleOptions()
	idle.Etcd, smokeIdle.Etcd = true, true
	idle.Settle, idle.Quiet = 3*time.Second, 12*time.Second

	snapshot := bench.DefaultSnapshotOptions()
	snapshot.Turns, snapshot.Puts.Duration = 2, 2*time.Second

	return []suiteStep{
		{name: "put", seconds: 110, smokeSeconds: 12, run: suitePuts},
		{name: "get", seconds: 55, smokeSeconds: 8, run: suiteGets},
		experimentStep("reads", 65, 5, reads, smokeReads),
		experimentStep("mixed", 90, 10, bench.DefaultMixedOptions(), bench.SmokeMixedOptions()),
		experimentStep("tokens", 30, 3, bench.DefaultTokensOptions(), bench.SmokeTokensOptions()),
		experimentStep("list", 45, 4, lists, smokeLists),
		experimentStep("memory", 30, 3, memory, bench.SmokeMemoryOptions()),
		experimentStep("watch", 105, 8, watch, smokeWatch),
		experimentStep("failover", 45, 7, failover, bench.SmokeFailoverOptions()),
		experimentStep("restart", 45, 5, restart, smokeRestart),
		experimentStep("idle", 22, 5, idle, smokeIdle),
		experimentStep("snapshot", 25, 4, snapshot, bench.SmokeSnapshotOptions()),
		experimentStep("deploy", 15, 4, bench.DefaultDeployOptions(), bench.SmokeDeployOptions()),
		experimentStep("fleet", 150, 5, suiteFleet(), smokeFleet()),
		experimentStep("platform", 70, 4, suitePlatform(), smokePlatform()),
		experimentStep("agents", 150, 6, suiteAgents(), smokeAgents()),
		experimentStep("watched", 220, 3, suiteWatched(), smokeWatched()),
		experimentStep("everywhere", 220, 12, suiteEverywhere(), smokeEverywhere()),
		experimentStep("shops", 690, 10, suiteShops(true), smokeShops(true)),
		experimentStep("shops-direct", 790, 10, suiteShops(false), smokeShops(false)),
		experimentStep("shops-cost", 140, 4, suiteShopsCost(), smokeShopsCost()),
		experimentStep("sites", 160, 4, suiteSites(), smokeSites()),
		experimentStep("starved", 550, 30, suiteStarved(), smokeStarved()),
		experimentStep("backups", 190, 6, suiteObjectBackups(), smokeObjectBackups()),
		experimentStep("sales", 700, 4, suiteSales(), smokeSales()),
		experimentStep("prices", 300, 4, suitePrices(), smokePrices()),
		experimentStep("changes", 1200, 10, suiteChanges(), smokeChanges()),
		experimentStep("package", 40, 4, suitePackage(), smokePackage()),
		{name: "width", seconds: 420, smokeSeconds: 15, run: widthStep},
		experimentStep("binary", 1, 1, bench.BinaryOptions{}, bench.BinaryOptions{}),
		experimentStep("many", 180, 5, bench.DefaultManyPackagesOptions(), bench.SmokeManyPackagesOptions()),
		experimentStep("scale", 235, 5, puts, smokePuts),
	}
}

// splitScale splits the experiment into two steps.
func splitScale(o bench.ScaleOptions) (lists, puts bench.ScaleOptions) {
	lists, puts = o, o
	lists.Huge, puts.Large, puts.Etcd = 0, 0, true
	return lists, puts
}
