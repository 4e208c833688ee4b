package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/internal/namedfile"
)

// reportSchema is the version of the JSON format below. A reader rejects a newer one.
const reportSchema = 1

// Report is the result of one call of the harness, as it is written to a file.
type Report struct {
	Schema  int       `json:"schema"`
	Version string    `json:"version"`
	Started time.Time `json:"started"`
	// Seconds is the total duration, and Command is the command line.
	Seconds float64 `json:"seconds,omitempty"`
	Command string  `json:"command,omitempty"`
	// Smoke means that the run only checked that everything works.
	Smoke bool `json:"smoke,omitempty"`
	// OthersShare is the fraction of all processors that other work used during the run, or nil if
	// unknown.
	OthersShare *float64 `json:"others_share,omitempty"`
	Machine     Machine  `json:"machine"`
	Runs        []Run    `json:"runs"`
	// Goals are the project's goals with the measured values.
	Goals []Goal `json:"promises,omitempty"`
	// Failures lists the steps that failed, and why.
	Failures []Failure `json:"failures,omitempty"`
}

// Failure is a step that failed.
type Failure struct {
	Step  string `json:"step"`
	Error string `json:"error"`
}

// KindExperiment is the Kind of a run in which a scenario is run and its figures are recorded. In a
// run with an empty Kind, subjects are loaded in turns, and compared.
const KindExperiment = "experiment"

// Series is a time series, for plots.
type Series struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	// Points are pairs of seconds since the start and a value.
	Points [][2]float64 `json:"points"`
}

// NewReport starts a report for the given program version.
func NewReport(version string, now time.Time) *Report {
	return &Report{Schema: reportSchema, Version: version, Started: now.UTC().Truncate(time.Second), Machine: thisMachine()}
}

// Add adds a run, unless it measured nothing.
func (r *Report) Add(run Run) {
	if len(run.Figures)+len(run.Subjects) > 0 {
		r.Runs = append(r.Runs, run)
	}
}

// Run is the result of one plan or one experiment.
type Run struct {
	Name string `json:"name"`
	Kind string `json:"kind,omitempty"`
	// OthersShare applies to the step that the run is part of; see Report.
	OthersShare   *float64          `json:"others_share,omitempty"`
	Settings      map[string]string `json:"settings,omitempty"`
	Clients       int               `json:"clients"`
	Turns         int               `json:"turns"`
	WarmupSeconds float64           `json:"warmup_seconds"`
	TurnSeconds   float64           `json:"turn_seconds"`
	Subjects      []SubjectReport   `json:"subjects"`
	// Ratios compare the throughput of each subject with that of the baseline.
	Ratios []Ratio `json:"ratios,omitempty"`
	// Figures are the measurements other than operations per second.
	Figures []Figure `json:"figures,omitempty"`
	// Series are the time series.
	Series []Series `json:"series,omitempty"`
}

// Figure is something measured once, or the median of several turns.
type Figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"`
	// Most and Least are the promised maximum and minimum, or nil if there is no such goal.
	Most  *float64 `json:"most,omitempty"`
	Least *float64 `json:"least,omitempty"`
	// Spread is the spread over the turns, or nil if there was only one.
	Spread *Spread `json:"spread,omitempty"`
	// Note explains what limits the figure, or anything else that a reader must know.
	Note string `json:"note,omitempty"`
}

// UnitYesNo is the unit of a figure that is 1 for yes and 0 for no.
const UnitYesNo = "yes or no"

// SubjectReport is one subject of a run.
type SubjectReport struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Turns  []Turn            `json:"turns"`
	// OpsPerSecond is the spread over the turns. The latency covers the operations of all turns.
	OpsPerSecond Spread     `json:"ops_per_second"`
	Latency      Latency    `json:"latency"`
	Histogram    *Histogram `json:"histogram"`
	// ServerCPUMicros is the CPU time that all measured processes together spent per operation.
	// ClientCPUMicros is the same for the load generator.
	ServerCPUMicros float64 `json:"server_cpu_us_per_op"`
	ClientCPUMicros float64 `json:"client_cpu_us_per_op"`
	// ServerAllocsPerOp is how many objects all measured processes together
	// allocated for one operation; 0 when unknown.
	ServerAllocsPerOp float64 `json:"server_allocs_per_op,omitempty"`
	// ResidentBytes is the memory of the largest process in any turn, including mapped files.
	// AnonymousBytes excludes mapped files.
	ResidentBytes  uint64 `json:"resident_bytes,omitempty"`
	AnonymousBytes uint64 `json:"anonymous_bytes,omitempty"`
	// RatePerSecond is the fixed rate at which operations were scheduled; latency is then measured
	// from the scheduled start. If it is 0, each client started its next operation when the
	// previous one completed.
	RatePerSecond float64 `json:"rate_per_second,omitempty"`
	// Series is the throughput of the last turn, in steps of 100 ms.
	Series []Series `json:"series,omitempty"`
}

// Turn is one subject, measured once.
type Turn struct {
	// Operations counts those that started in the measured period and got a correct response.
	// Seconds is the time until the last of them completed.
	Operations   uint64  `json:"operations"`
	Seconds      float64 `json:"seconds"`
	OpsPerSecond float64 `json:"ops_per_second"`
	// Missed counts operations that were due at a fixed rate but never started, because no client
	// was free until long after the turn.
	Missed uint64 `json:"missed,omitempty"`
	// Errors and WrongAnswers count the warm-up too.
	Errors           uint64         `json:"errors"`
	WrongAnswers     uint64         `json:"wrong_answers"`
	ErrorSamples     []string       `json:"error_samples,omitempty"`
	Latency          Latency        `json:"latency"`
	Processes        []ProcessUsage `json:"processes,omitempty"`
	ClientCPUSeconds float64        `json:"client_cpu_seconds"`
	// ServerAllocs is how many objects the processes allocated; 0 when unknown.
	ServerAllocs uint64 `json:"server_allocs,omitempty"`
}

func (s *SubjectReport) summarize() {
	rates := make([]float64, len(s.Turns))
	var server, client, allocs float64
	var operations uint64
	for i, t := range s.Turns {
		rates[i] = t.OpsPerSecond
		operations += t.Operations
		client += t.ClientCPUSeconds
		allocs += float64(t.ServerAllocs)
		for _, p := range t.Processes {
			server += p.CPUSeconds
			s.ResidentBytes = max(s.ResidentBytes, p.ResidentBytes)
			s.AnonymousBytes = max(s.AnonymousBytes, p.AnonymousBytes)
		}
	}
	s.OpsPerSecond = SpreadOf(rates)
	s.Latency = s.Histogram.Latency()
	if n := float64(operations); n > 0 {
		s.ServerCPUMicros = server / n * 1e6
		s.ClientCPUMicros = client / n * 1e6
		s.ServerAllocsPerOp = allocs / n
	}
}

// addRatios compares the other subjects with the baseline, if there is one.
func (r *Run) addRatios(baseline string) {
	base := r.FindSubject(baseline)
	if baseline == "" || base == nil {
		return
	}
	for _, s := range r.Subjects {
		if s.Name != baseline {
			r.Ratios = append(r.Ratios, ratioOf(s, *base))
		}
	}
}

// FindSubject returns the subject with a name, or nil.
func (r *Run) FindSubject(name string) *SubjectReport {
	for i := range r.Subjects {
		if r.Subjects[i].Name == name {
			return &r.Subjects[i]
		}
	}
	return nil
}

// WriteJSON writes the report, indented.
func (r *Report) WriteJSON(w io.Writer) error { return writeJSON(w, "report", r) }

func writeJSON(w io.Writer, what string, value any) error {
	text, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", what, err)
	}
	if _, err := w.Write(append(text, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", what, err)
	}
	return nil
}

// WriteFile writes the report to path and creates its folder if needed.
func (r *Report) WriteFile(path string) error { return createFile(path, r.WriteJSON) }

// createFile creates path and its folder, and calls write to fill the file.
func createFile(path string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := namedfile.Write(path, 0o666, write); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

// ReadReport reads what WriteFile wrote.
func ReadReport(path string) (*Report, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	var r Report
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("read report %s: %w", path, err)
	}
	if r.Schema != reportSchema {
		return nil, fmt.Errorf("read report %s: its schema is %d, this program reads %d", path, r.Schema, reportSchema)
	}
	return &r, nil
}
