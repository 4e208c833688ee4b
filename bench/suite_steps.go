package bench

import "time"

// suiteSteps returns the steps in the order of measuring. Steps that depend most on a quiet machine
// and an empty disk come first.
func suiteSteps() []suiteStep {
	lists, puts := splitScale(suiteScale())
	smokeLists, smokePuts := splitScale(SmokeScaleOptions())
	smokeRestart := SmokeRestartOptions()
	smokeRestart.NoJoin = true
	return []suiteStep{
		{name: "put", seconds: 110, smokeSeconds: 12, run: suitePuts},
		{name: "get", seconds: 55, smokeSeconds: 8, run: suiteGets},
		experimentStep("reads", 40, 3, DefaultReadsOptions(), SmokeReadsOptions()),
		experimentStep("mixed", 90, 10, DefaultMixedOptions(), SmokeMixedOptions()),
		experimentStep("tokens", 30, 3, DefaultTokensOptions(), SmokeTokensOptions()),
		experimentStep("list", 45, 4, lists, smokeLists),
		experimentStep("memory", 30, 3, suiteMemory(), SmokeMemoryOptions()),
		experimentStep("watch", 35, 5, suiteWatch(), SmokeWatchOptions()),
		experimentStep("failover", 45, 7, suiteFailover(), SmokeFailoverOptions()),
		experimentStep("restart", 45, 5, suiteRestart(), smokeRestart),
		experimentStep("idle", 20, 4, suiteIdle(), SmokeIdleOptions()),
		experimentStep("snapshot", 25, 4, suiteSnapshot(), SmokeSnapshotOptions()),
		experimentStep("deploy", 15, 4, DefaultDeployOptions(), SmokeDeployOptions()),
		experimentStep("binary", 1, 1, BinaryOptions{}, BinaryOptions{}),
		experimentStep("scale", 140, 3, puts, smokePuts),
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
	lists.Huge, puts.Large = 0, 0
	return lists, puts
}

func suiteMemory() MemoryOptions {
	o := DefaultMemoryOptions()
	o.Rest, o.Reads.Duration = 2*time.Second, 3*time.Second
	return o
}

func suiteWatch() WatchOptions {
	o := DefaultWatchOptions()
	o.Puts.Duration = 3 * time.Second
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
	o.Settle, o.Quiet = 3*time.Second, 12*time.Second
	return o
}

func suiteSnapshot() SnapshotOptions {
	o := DefaultSnapshotOptions()
	o.Turns, o.Puts.Duration = 2, 2*time.Second
	return o
}
