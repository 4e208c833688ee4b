package bench

import (
	_ "embed" // for the page and its style
	"fmt"
	htmltemplate "html/template"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed report.html
var pageText string

//go:embed report.css
var pageStyle string

// page is the report as a document: one file that needs no network and no script.
var page = htmltemplate.Must(htmltemplate.New("report").Parse(pageText))

// WriteHTML writes the report as an HTML page.
func (r *Report) WriteHTML(w io.Writer) error {
	if err := page.Execute(w, r.htmlPage()); err != nil {
		return fmt.Errorf("write page: %w", err)
	}
	return nil
}

// WriteHTMLFile writes the page to path and creates its folder if needed.
func (r *Report) WriteHTMLFile(path string) error { return createFile(path, r.WriteHTML) }

// HTMLPath returns the path of a report's page, next to its JSON file.
func HTMLPath(path string) string { return strings.TrimSuffix(path, filepath.Ext(path)) + ".html" }

// htmlPage is the formatted content of the page.
type htmlPage struct {
	Style    htmltemplate.CSS
	Version  string
	Started  string
	Took     string
	Machine  string
	Command  string
	Others   string
	Smoke    string
	Tally    []htmlTally
	Goals    []htmlGoal
	Failures []Failure
	Runs     []htmlRun
}

// htmlTally is how many goals were kept, missed or not measured.
type htmlTally struct {
	Count       int
	Text, Class string
}

// htmlGoal is a goal on the page. If a row has several, the first holds their number in Rows,
// and the others omit the row's text.
type htmlGoal struct {
	Rows             int
	Work, Must, Part string
	Wanted           string
	Value, Spread    string
	Beside           string
	Gauge            htmltemplate.HTML
	Verdict, Class   string
	Note             string
}

type htmlRun struct {
	ID, Name string
	Settings string
	Plots    []plot
	Subjects []htmlSubject
	Ratios   []htmlRatio
	Figures  []htmlFigure
}

type htmlSubject struct {
	Class string
	Name  string
	Cells []string
}

type htmlRatio struct{ Text, Class string }

type htmlFigure struct {
	Name, Value, Spread, Wanted, Verdict, Class, Note string
}

// subjectColumns are the columns of the table of subjects.
var subjectColumns = []string{
	"ops/s", "lowest–highest", "p50", "p90", "p99", "p99.9", "max", "errors",
	"server CPU/op", "client CPU/op", "allocs/op", "anonymous", "resident",
}

// SubjectColumns exposes subjectColumns to the template.
func (htmlPage) SubjectColumns() []string { return subjectColumns }

func (r *Report) htmlPage() htmlPage {
	p := htmlPage{
		Style: htmltemplate.CSS(pageStyle), Version: r.Version, Started: r.Started.Format("2006-01-02 15:04 MST"),
		Machine: r.Machine.String(), Command: r.Command, Others: OthersText(r.OthersShare), Failures: r.Failures,
		Tally: tallyOf(r.Goals), Goals: htmlGoals(r.Goals),
	}
	if r.Smoke {
		p.Smoke = smokeText
	}
	if r.Seconds > 0 {
		p.Took = (time.Duration(r.Seconds) * time.Second).String()
	}
	for i := range r.Runs {
		run := r.Runs[i].html()
		run.ID = "run-" + strconv.Itoa(i+1)
		p.Runs = append(p.Runs, run)
	}
	return p
}

func tallyOf(goals []Goal) []htmlTally {
	met, missed, absent := tallyGoals(goals)
	tallies := []htmlTally{{met, "met", "met"}, {missed, "missed", "missed"}, {absent, "not measured", "absent"}}
	return slices.DeleteFunc(tallies, func(t htmlTally) bool { return t.Count == 0 })
}

func htmlGoals(goals []Goal) []htmlGoal {
	var rows []htmlGoal
	first := 0
	for i, p := range goals {
		row := htmlGoal{
			Part: p.Part, Wanted: p.wantedText(), Value: p.valueText(), Spread: spreadText(p.Spread, p.Unit),
			Verdict: p.verdict(), Class: p.class(), Beside: p.Beside, Note: p.Note,
		}
		if d := p.gauge(); d != nil {
			row.Gauge = d.html()
		}
		if i == 0 || goals[i-1].Work != p.Work {
			first = len(rows)
			row.Work, row.Must = p.Work, p.Must
		}
		rows = append(rows, row)
		rows[first].Rows++
	}
	return rows
}

func (r *Run) html() htmlRun {
	h := htmlRun{Name: r.Name, Settings: r.settingsLine()}
	names := make([]string, len(r.Subjects))
	for i, s := range r.Subjects {
		names[i] = s.Name
	}
	classes := coloursOf(names)
	for _, p := range []*plot{ratesPlot(r.Subjects, classes), latencyPlot(r.Subjects, classes)} {
		if p != nil {
			h.Plots = append(h.Plots, *p)
		}
	}
	var series []Series
	var seriesClasses []string
	for i, s := range r.Subjects {
		for _, one := range s.Series {
			one.Name = s.Name
			series, seriesClasses = append(series, one), append(seriesClasses, classes[i])
		}
	}
	h.Plots = append(h.Plots, seriesPlots("Throughput over the last turn", series, seriesClasses)...)
	names = names[:0]
	for _, s := range r.Series {
		names = append(names, s.Name)
	}
	h.Plots = append(h.Plots, seriesPlots("Over time", r.Series, coloursOf(names))...)
	for i := range r.Subjects {
		h.Subjects = append(h.Subjects, htmlSubject{Class: classes[i], Name: r.Subjects[i].Name, Cells: r.Subjects[i].cells()})
	}
	for _, ratio := range r.Ratios {
		one := htmlRatio{Text: ratio.String()}
		if ratio.Target > 0 {
			one.Class = verdictClass(ratio.Median >= ratio.Target)
		}
		h.Ratios = append(h.Ratios, one)
	}
	for _, f := range r.Figures {
		h.Figures = append(h.Figures, f.html())
	}
	return h
}

// settingsLine describes how the run was measured.
func (r *Run) settingsLine() string {
	var parts []string
	if r.Clients > 0 && len(r.Subjects) > 0 {
		parts = append(parts, CountText(r.Clients, "client"))
	}
	if r.Turns > 0 {
		parts = append(parts, r.turnsText())
	}
	parts = append(parts, r.settingsTexts()...)
	if text := OthersText(r.OthersShare); text != "" {
		parts = append(parts, text)
	}
	return strings.Join(parts, " · ")
}

// cells returns the values for subjectColumns.
func (s *SubjectReport) cells() []string {
	rate := s.OpsPerSecond
	return append([]string{NumberText(rate.Median), NumberText(rate.Min) + "–" + NumberText(rate.Max)}, s.costCells()...)
}

func (f Figure) html() htmlFigure {
	h := htmlFigure{Name: f.Name, Value: ValueText(f.Value, f.Unit), Spread: spreadText(f.Spread, f.Unit), Note: f.Note}
	var wanted []string
	met := true
	if f.Least != nil {
		wanted, met = append(wanted, atLeastText(*f.Least, f.Unit)), f.Value >= *f.Least
	}
	if f.Most != nil {
		wanted, met = append(wanted, "≤ "+targetText(*f.Most, f.Unit)), met && f.Value <= *f.Most
	}
	if len(wanted) > 0 {
		h.Wanted, h.Verdict, h.Class = strings.Join(wanted, ", "), verdictClass(met), verdictClass(met)
	}
	return h
}

func verdictClass(met bool) string {
	if met {
		return "met"
	}
	return "missed"
}
