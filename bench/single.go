package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Options is one run as the command line describes it.
type Options struct {
	// Target is one of Targets; empty is OprcName.
	Target string
	// Servers are the URLs of a running target. Alternatively, Local is the number of nodes to
	// start. A disk uses neither.
	Servers []string
	Local   int
	// Workload is one of Workloads. Get, list and mixed are measured once for
	// each of Consistencies, in turns.
	Workload      string
	Consistencies []string
	// Via is one of Vias.
	Via  string
	Load Load
	// Turns is how often each subject is measured.
	Turns int
	// Documents is the number of documents to store, each of size DocumentBytes. Page is the page
	// size of a list. WritePercent is the share of writes in a mixed workload.
	Documents     int
	DocumentBytes int
	Page          int
	// Tag, if not empty, filters the listed packages. All packages have the tag "bench", and one in
	// ten has "tenth".
	Tag          string
	WritePercent int
	// Vs lists the subjects from Others to compare with, in the same turns. The first is the
	// baseline.
	Vs []string
	// FsyncGroup is how many records a disk syncs together; 0: half of the clients.
	FsyncGroup    int
	AllowedErrors uint64
	// Keep leaves the documents in place after the run.
	Keep bool
}

// Workloads are the values of Options.Workload.
var Workloads = []string{"get", "put", "list", "mixed"}

// DefaultOptions measures reads.
func DefaultOptions() Options {
	return Options{
		Workload:      Workloads[0],
		Consistencies: []string{Consistencies[0]},
		Via:           Vias[0],
		Load:          Load{Clients: 64, Warmup: 500 * time.Millisecond, Duration: 5 * time.Second},
		Turns:         3,
		Documents:     1000,
		DocumentBytes: 2 << 10,
		Page:          100,
		WritePercent:  10,
	}
}

// Measure performs the run that o describes. If anything was measured, the report is not nil, even
// with an error.
func Measure(ctx context.Context, h Host, o Options) (report *Report, err error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if slices.Contains(o.Vs, EtcdName) { // looked for first, because storing the documents can take long
		if _, err := FindEtcd(h.EtcdBinary, h.Executable); err != nil {
			return nil, err
		}
	}
	dir, remove, err := h.scratch()
	if err != nil {
		return nil, err
	}
	defer Closing(&err, remove)
	began := time.Now()
	report = NewReport(h.Version, began)
	run, err := h.measure(ctx, o, dir)
	report.Seconds = time.Since(began).Seconds()
	if len(run.Subjects) == 0 {
		return nil, err
	}
	report.Runs = append(report.Runs, run)
	return report, err
}

// Validate returns the problems with o that can be detected before the run.
func (o Options) Validate() error {
	if !slices.Contains(Targets, o.target()) {
		return fmt.Errorf("target %q is not one of %s", o.Target, strings.Join(Targets, ", "))
	}
	if o.target() != FsyncName && (len(o.Servers) == 0) == (o.Local == 0) {
		return errors.New("say either which servers to load or how many to start")
	}
	if !slices.Contains(Workloads, o.Workload) {
		return fmt.Errorf("workload %q is not one of %s", o.Workload, strings.Join(Workloads, ", "))
	}
	if len(o.Consistencies) == 0 {
		return errors.New("say at which consistency to read")
	}
	for i, other := range o.Vs {
		if !slices.Contains(Others, other) {
			return fmt.Errorf("cannot measure beside %q: it is not one of %s", other, strings.Join(Others, ", "))
		}
		if other == o.target() || slices.Contains(o.Vs[:i], other) {
			return fmt.Errorf("cannot measure %s beside itself", other)
		}
	}
	if o.target() == PlainName && o.Workload == "list" {
		return errors.New("a plain server has no lists but those of a control plane that it is measured beside")
	}
	return o.Load.Validate()
}

// target returns the name of the target to load.
func (o Options) target() string {
	return cmp.Or(o.Target, OprcName)
}

// measure runs the workload of o on its target and on the comparison targets.
func (h *Host) measure(ctx context.Context, o Options, dir string) (run Run, err error) {
	plan := Plan{Name: o.name(), Load: o.Load, Turns: o.Turns, Settings: o.settings(), AllowedErrors: o.AllowedErrors}
	if o.Local > 0 || o.target() == FsyncName {
		plan.Settings["filesystem"] = filesystemOf(dir)
	}
	plan.Progress = h.TurnProgress(plan.Name, plan.Turns)
	main, err := h.openTarget(ctx, o, o.target(), dir, nil)
	if err != nil {
		return run, err
	}
	defer Closing(&err, func() error { return main.close(ctx) })
	consistencies := o.Consistencies
	if o.Workload == "put" {
		consistencies = consistencies[:1]
	}
	for _, consistency := range consistencies {
		if err := plan.add(ctx, main, consistency, ""); err != nil {
			return run, err
		}
	}
	for _, name := range o.Vs {
		other, err := h.openTarget(ctx, o, name, dir, madeOf(main))
		if err != nil {
			return run, err
		}
		defer Closing(&err, func() error { return other.close(ctx) })
		if err := plan.add(ctx, other, consistencies[0], name); err != nil {
			return run, err
		}
		plan.Baseline = o.Vs[0]
	}
	return plan.Run(ctx)
}

// add adds a workload of t to the plan. If name is empty, the workload's own name is used.
func (p *Plan) add(ctx context.Context, t target, consistency, name string) error {
	s, err := t.subject(ctx, consistency, name)
	if err != nil {
		return err
	}
	p.Subjects = append(p.Subjects, s)
	return nil
}

// madeOf returns the HTTP workloads that were created for t.
func madeOf(t target) []*Workload {
	if t, ok := t.(*httpTarget); ok {
		return t.made
	}
	return nil
}

// subjectName returns a name that is unique among the workloads of one run.
func subjectName(workload, consistency string) string {
	if consistency == "" {
		return workload
	}
	return workload + " " + consistency
}

// workload returns the HTTP workload that o selects.
func (o Options) workload(ctx context.Context, docs *Documents, consistency string) (*Workload, error) {
	switch o.Workload {
	case "put":
		return NewPut(docs, o.Load.Clients)
	case "get":
		return NewGet(docs, consistency)
	case "list":
		return NewList(ctx, docs, List{Limit: o.Page, Tag: o.Tag, Consistency: consistency})
	case "mixed":
		return NewMixed(docs, o.Load.Clients, consistency, o.WritePercent)
	}
	return nil, fmt.Errorf("workload %q is not one of %s", o.Workload, strings.Join(Workloads, ", "))
}

// name returns the run's name, which is the same for comparable runs.
func (o Options) name() string {
	name := o.Workload
	if o.target() != OprcName {
		name = o.target() + " " + name
	}
	if o.Local > 0 {
		name += ", " + CountText(o.Local, "node")
	}
	if o.Via != "" && o.Via != Vias[0] {
		name += ", via " + o.Via
	}
	if o.Tag != "" {
		name += ", tag " + o.Tag
	}
	name += ", " + CountText(o.Load.Clients, "client")
	if o.Load.Rate > 0 {
		name += fmt.Sprintf(", %g/s", o.Load.Rate)
	}
	return name
}

// CountText is "1 node" or "3 nodes".
func CountText(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

func (o Options) settings() map[string]string {
	values := map[string]any{"documents": o.Documents, "document_bytes": o.DocumentBytes}
	switch o.Workload {
	case "list":
		values["page"] = o.Page
	case "mixed":
		values["write_percent"] = o.WritePercent
	}
	return SettingsOf(values)
}
