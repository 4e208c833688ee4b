package platform

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// This file simulates how a data grid loads WebAssembly modules. A data grid opens its shards one after the other. Each
// shard downloads and compiles every module, with one attempt for each route (the mapping from a method's name to its
// function). A failure is only logged, and that route stays without its module.

// moduleScheme begins the URL of a route whose function runs inside the data grid.
const moduleScheme = "wasm://"

// ComponentHeader is the first bytes of a WebAssembly component. Data grids load only components, and no core modules.
const ComponentHeader = "\x00asm\x0d\x00\x01\x00"

// loader opens the shards of one process of a data grid.
type loader struct {
	pod *pod
	// steps holds the remaining steps. since is when the first of them began.
	steps []loadStep
	since time.Time
}

// loadStep loads the module of a route into a shard. A step without a route opens the shard.
type loadStep struct {
	share     *gridCollection
	partition uint32
	shard     uint64
	route     route
}

// loadedModule names a module that a shard has compiled.
type loadedModule struct {
	shard uint64
	url   string
}

// deadRoute names a route whose module a shard has failed to load.
type deadRoute struct {
	Shard   uint64
	Binding string
}

// Download is a module that a data grid waits for. This package does no I/O, so the caller of NextDownload fetches the
// URL and then calls Cluster.FinishDownload.
type Download struct {
	URL    string
	loader *loader
}

// loadModules begins to load the WebAssembly modules of a starting data grid. Each shard that needs modules is marked
// as not open until it has tried to load them all.
func (c *Cluster) loadModules(p *pod) {
	l := &loader{pod: p, since: c.platform.time}
	for _, s := range p.grid {
		modules := slices.DeleteFunc(slices.Clone(s.Invocations.Routes), func(r route) bool { return r.module == "" })
		if len(modules) == 0 {
			continue
		}
		slices.SortFunc(modules, func(a, b route) int { return cmp.Compare(a.binding, b.binding) })
		for _, partition := range slices.Sorted(maps.Keys(s.shards)) {
			for _, shard := range s.shards[partition] {
				for _, r := range append(slices.Clone(modules), route{}) {
					l.steps = append(l.steps, loadStep{s, partition, shard, r})
				}
			}
		}
		s.shards, s.modules = map[uint32][]uint64{}, map[loadedModule]bool{}
	}
	if len(l.steps) > 0 {
		p.loader = l
		c.log(p, "Starting tokio runtime with 2 worker threads")
		c.load(l)
	}
}

// alive reports whether the data grid process that the loader belongs to still runs.
func (l *loader) alive() bool { return slices.Contains(l.pod.grid, l.steps[0].share) }

// load does the next steps, until one has to wait for a download or a compilation.
func (c *Cluster) load(l *loader) {
	c.platform.number++ // see Changes
	for ; len(l.steps) > 0 && l.alive(); l.steps = l.steps[1:] {
		step := l.steps[0]
		url := step.route.module
		switch path, local := strings.CutPrefix(url, "file://"); {
		case url == "":
			c.openShard(step)
		case step.share.modules[loadedModule{step.shard, url}]:
		case local: // the simulated container has no files
			c.logFailure(step, "failed to read WASM module from "+path)
		case strings.HasPrefix(url, "http://"), strings.HasPrefix(url, "https://"):
			c.downloads = append(c.downloads, Download{url, l})
			return
		default: // there is no simulated registry, so every oci:// module exists
			c.compile(l)
			return
		}
	}
}

// NextDownload removes the next pending download from the cluster's queue, and returns it. found is false if no data
// grid waits for a download.
func (c *Cluster) NextDownload() (d Download, found bool) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	c.downloads = slices.DeleteFunc(c.downloads, func(d Download) bool { return !d.loader.alive() })
	if len(c.downloads) == 0 {
		return Download{}, false
	}
	d, c.downloads = c.downloads[0], c.downloads[1:]
	return d, true
}

// FinishDownload reports the result of a download: the first bytes of the module in start, or the data grid's error
// message in failure.
func (c *Cluster) FinishDownload(d Download, start []byte, failure string) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	l := d.loader
	if failure == "" && !bytes.HasPrefix(start, []byte(ComponentHeader)) {
		failure = "failed to parse WebAssembly module"
	}
	switch {
	case !l.alive():
	case failure == "":
		c.compile(l)
	default:
		c.logFailure(l.steps[0], failure)
		l.steps = l.steps[1:]
		c.load(l)
	}
}

// compile finishes the loader's current step after Delays.Compile. That delay counts from the start of the step, not
// from the end of the download, so that it does not matter how late the caller of NextDownload fetched the module.
func (c *Cluster) compile(l *loader) {
	p, step := c.platform, l.steps[0]
	l.since = l.since.Add(p.real(p.cfg.Delays.Compile))
	p.at(p.time.Add(max(0, l.since.Sub(p.time))), func() {
		if l.alive() {
			step.share.modules[loadedModule{step.shard, step.route.module}] = true
			c.trace(l.pod, "INFO", "oprc_wasm::store", "WASM module loaded and cached", "fn_id", step.route.binding, "url", step.route.module)
			c.load(l)
		}
	})
}

func (c *Cluster) openShard(step loadStep) {
	s := step.share
	s.shards[step.partition] = append(s.shards[step.partition], step.shard)
	c.trace(s.pod, "INFO", "oprc_odgm::shard::manager", fmt.Sprintf("Successfully created shard: %d (type: %s)", step.shard, s.ShardType))
	clear(s.unsent)
	for _, each := range c.platform.grids[s.Name] {
		delete(each.unsent, s) // earlier copies left this partition out
		c.platform.copyLater(each)
	}
}

func (c *Cluster) logFailure(step loadStep, cause string) {
	step.share.dead = append(step.share.dead, deadRoute{step.shard, step.route.binding})
	c.trace(step.share.pod, "WARN", "oprc_odgm::wasm_bridge", "Failed to load WASM module",
		"fn_id", step.route.binding, "url", step.route.module, "error", cause)
}

// trace logs a line in the real data grid's format, with ANSI colours. fields holds alternating names and values. The
// pod's variable ODGM_LOG holds a log filter, of which trace honours only a leading level, such as warn.
func (c *Cluster) trace(p *pod, level, target, message string, fields ...string) {
	switch filter, _, _ := strings.Cut(strings.ToLower(p.set.spec.env("ODGM_LOG")), ","); {
	case filter == "off", filter == "error", filter == "warn" && level != "WARN":
		return
	}
	paint := func(code, text string) string { return "\x1b[" + code + "m" + text + "\x1b[0m" }
	for pair := range slices.Chunk(fields, 2) {
		message += " " + paint("3", pair[0]) + paint("2", "=") + pair[1]
	}
	c.log(p, "%s %s %s %s %s", paint("2", c.platform.time.UTC().Format("2006-01-02T15:04:05.000000Z")), paint("33", " "+level),
		paint("2", target+":"), paint("2", "simulated.rs:1:"), message)
}

// lacksModule reports whether a route leads to a module that the shard of a partition has not
// loaded. The data grid then fails the call with "WASM module not loaded for fn_id=BINDING".
func (s *gridCollection) lacksModule(partition uint32, r route) bool {
	shards := s.shards[partition]
	return r.module != "" && (len(shards) == 0 || !s.modules[loadedModule{shards[0], r.module}] || slices.Contains(s.dead, deadRoute{shards[0], r.binding}))
}
