package bench

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func targetOptions(target, workload string) Options {
	o := DefaultOptions()
	o.Target, o.Workload, o.Load, o.Turns, o.Documents, o.Page = target, workload, shortLoad, 2, 20, 5
	return o
}

// TestMeasureBeside measures a control plane alongside every baseline, and leaves nothing behind.
func TestMeasureBeside(t *testing.T) {
	t.Parallel()
	server := startAPI(t)
	for _, workload := range []string{"put", "get"} {
		h := etcdHost(t)
		o := targetOptions(OprcName, workload)
		o.Servers, o.Vs = []string{server.addr}, []string{EtcdName, PlainName}
		if workload == "put" {
			o.Vs = append(o.Vs, FsyncName)
		}
		report, err := Measure(t.Context(), *h, o)
		if err != nil {
			t.Fatalf("%s: %v", workload, err)
		}
		run := report.Runs[0]
		if got, want := len(run.Subjects), 1+len(o.Vs); got != want {
			t.Errorf("%s: got %d subjects, want %d", workload, got, want)
		}
		for _, ratio := range run.Ratios {
			if ratio.Baseline != EtcdName || ratio.Median <= 0 {
				t.Errorf("%s: got ratio %+v, want one over etcd", workload, ratio)
			}
		}
		if len(run.Ratios) != len(o.Vs) {
			t.Errorf("%s: got %d ratios, want %d", workload, len(run.Ratios), len(o.Vs))
		}
		if len(server.docs) != 0 {
			t.Errorf("%s: got %d documents left behind", workload, len(server.docs))
		}
		if left, err := os.ReadDir(h.Dir); err != nil || len(left) != 0 {
			t.Errorf("%s: got files %v and error %v, want none", workload, left, err)
		}
	}
}

// TestMeasureTargets loads everything that is not a control plane by itself: started
// for the run, and there already.
func TestMeasureTargets(t *testing.T) {
	t.Parallel()
	h := etcdHost(t)
	e, err := h.StartEtcd(t.Context(), 1, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	plain, err := StartPlain(t.Context(), h.Executable, h.PlainVerb, nil, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plain.Close(); err != nil {
			t.Error(err)
		}
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	for name, tt := range map[string]struct {
		target, workload string
		servers          []string
	}{
		"etcd_put":    {EtcdName, "put", e.Addrs()},
		"etcd_list":   {EtcdName, "list", e.Addrs()},
		"plain_put":   {PlainName, "put", plain.Addrs()},
		"plain_mixed": {PlainName, "mixed", plain.Addrs()},
		"plain_local": {PlainName, "get", nil},
		"fsync":       {FsyncName, "put", nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := targetOptions(tt.target, tt.workload)
			if o.Servers = tt.servers; tt.servers == nil && tt.target != FsyncName {
				o.Local = 1
			}
			report, err := Measure(t.Context(), *h, o)
			if err != nil {
				t.Fatal(err)
			}
			run := report.Runs[0]
			if got, want := run.Name, tt.target+" "+tt.workload; !strings.HasPrefix(got, want) {
				t.Errorf("name: got %q, want %q", got, want)
			}
			if tt.target != FsyncName && (len(run.Subjects[0].Turns[0].Processes) != 1 || run.Subjects[0].ServerAllocsPerOp == 0) {
				t.Errorf("got no usage of the server: %+v", run.Subjects[0].Turns[0])
			}
			if left, err := os.ReadDir(h.Dir); err != nil || len(left) != 0 {
				t.Errorf("got files %v and error %v, want none", left, err)
			}
		})
	}
}

func TestOptionsRefuse(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*Options)
		want   string
	}{
		"target":     {func(o *Options) { o.Target = "oracle" }, "target"},
		"no_server":  {func(o *Options) { o.Local = 0 }, "which servers"},
		"both":       {func(o *Options) { o.Servers = []string{"a"} }, "which servers"},
		"workload":   {func(o *Options) { o.Workload = "dance" }, "workload"},
		"read_at":    {func(o *Options) { o.Consistencies = nil }, "consistency"},
		"vs":         {func(o *Options) { o.Vs = []string{"oracle"} }, "cannot measure beside"},
		"vs_twice":   {func(o *Options) { o.Vs = []string{EtcdName, EtcdName} }, "beside itself"},
		"vs_itself":  {func(o *Options) { o.Target, o.Vs = EtcdName, []string{EtcdName} }, "beside itself"},
		"plain_list": {func(o *Options) { o.Target, o.Workload = PlainName, "list" }, "no lists"},
		"rate":       {func(o *Options) { o.Load.Rate = -1 }, "rate"},
	} {
		o := targetOptions(OprcName, "get")
		o.Local = 1
		if err := o.Validate(); err != nil {
			t.Fatal(err)
		}
		tt.change(&o)
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got error %v, want %q", name, err, tt.want)
		}
	}
}

// TestFsyncTarget: a disk can only write, and only as fast as it can.
func TestFsyncTarget(t *testing.T) {
	t.Parallel()
	o := targetOptions(FsyncName, "put")
	h := Host{Dir: filepath.Join(t.TempDir(), "x")}
	for name, change := range map[string]func(*Options){
		"get":  func(o *Options) { o.Workload = "get" },
		"rate": func(o *Options) { o.Load.Rate = 100 },
	} {
		other := o
		change(&other)
		if _, err := Measure(t.Context(), h, other); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	o.FsyncGroup = 3
	report, err := Measure(t.Context(), h, o)
	if err != nil {
		t.Fatal(err)
	}
	if got := report.Runs[0].Subjects[0].Labels["group"]; got != "3" {
		t.Errorf("group: got %q, want 3", got)
	}
}
