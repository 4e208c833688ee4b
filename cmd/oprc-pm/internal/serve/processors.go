package serve

import "runtime"

// useProcessors limits the process to most processors until stop is called; 0 means no extra limit.
// It never raises the limit, because a cgroup throttles a process that uses its quota too fast.
func useProcessors(most int) (stop func()) {
	before := runtime.GOMAXPROCS(0)
	if most <= 0 || most >= before {
		return func() {}
	}
	runtime.GOMAXPROCS(most)
	return func() { runtime.GOMAXPROCS(before) }
}
