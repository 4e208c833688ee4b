package bench

import (
	"fmt"
	"math"
	"slices"
)

// Sizes in pixels of a whole plot and of the margins around its area.
const (
	plotWidth  = 560
	plotHeight = 260
	tallHeight = 420
	plotLeft   = 76
	plotRight  = 18
	plotTop    = 12
	plotBottom = 44
)

// curve is one line of a line plot.
type curve struct {
	name, class string
	points      [][2]float64
	// marks are the points that get a dot, with their tooltips.
	marks []mark
}

type mark struct {
	x, y  float64
	title string
}

// drawLines draws curves over two axes.
func drawLines(about string, height float64, x, y axis, curves []curve) *drawing {
	d := &drawing{width: plotWidth, height: height, about: about}
	left, right, top, bottom := float64(plotLeft), float64(plotWidth-plotRight), float64(plotTop), height-plotBottom
	place := func(px, py float64) (float64, float64) {
		return left + x.at(px)*(right-left), bottom - y.at(py)*(bottom-top)
	}
	for _, t := range y.ticks {
		_, at := place(x.lo, t.value)
		d.line(gridClass(t), left, at, right, at)
		d.text("tick", "end", left-7, at+4, t.text)
	}
	for _, t := range x.ticks {
		at, _ := place(t.value, y.lo)
		d.line(gridClass(t), at, top, at, bottom)
		d.text("tick", "middle", at, bottom+16, t.text)
	}
	d.line("axis", left, bottom, right, bottom)
	d.text("label", "middle", (left+right)/2, height-8, x.label)
	fmt.Fprintf(&d.body, `<g transform="rotate(-90 13 %s)">`, coordinate((top+bottom)/2))
	d.text("label", "middle", 13, (top+bottom)/2, y.label)
	d.body.WriteString(`</g>`)
	for _, c := range curves {
		places := make([][2]float64, len(c.points))
		for i, p := range c.points {
			places[i][0], places[i][1] = place(p[0], p[1])
		}
		d.path("curve "+c.class, places, c.name)
		for _, m := range c.marks {
			mx, my := place(m.x, m.y)
			d.dot("mark "+c.class, mx, my, 3.5, m.title)
		}
	}
	return d
}

func gridClass(t tick) string {
	if t.text == "" {
		return "grid minor"
	}
	return "grid"
}

func legendOf(curves []curve) []legend {
	entries := make([]legend, len(curves))
	for i, c := range curves {
		entries[i] = legend{Name: c.name, Class: c.class}
	}
	return entries
}

// latencyPlot draws the percentiles of every subject. It is nil when no subject
// has any.
func latencyPlot(subjects []SubjectReport, classes []string) *plot {
	var curves []curve
	lo, hi, most := math.Inf(1), 0.0, 0.0
	for i, s := range subjects {
		if s.Histogram == nil || s.Histogram.Count() == 0 {
			continue
		}
		c := curve{name: s.Name, class: classes[i]}
		// Only one operation, the slowest, lies beyond this quantile.
		end := math.Log10(float64(max(s.Histogram.Count(), 10)))
		const steps = 120
		for step := range steps + 1 {
			at := end * float64(step) / steps
			us := max(micros(s.Histogram.Quantile(1-math.Pow(10, -at))), 0.1)
			c.points = append(c.points, [2]float64{at, us})
			lo, hi = min(lo, us), max(hi, us)
		}
		for _, q := range []float64{0.5, 0.99} {
			if nines(q) > end {
				continue
			}
			us := micros(s.Histogram.Quantile(q))
			c.marks = append(c.marks, mark{nines(q), us, fmt.Sprintf("%s, %g %%: %s", s.Name, q*100, MicroText(us))})
		}
		most = max(most, end)
		curves = append(curves, c)
	}
	if len(curves) == 0 {
		return nil
	}
	d := drawLines("latency by percentile", tallHeight, percentileAxis(most), logAxis("latency (log scale)", lo, hi, shortTime), curves)
	p := &plot{Title: "Latency by percentile", Tall: true, Legend: legendOf(curves), SVG: d.html(), Note: "Lower is better. Dots: 50 % and 99 %."}
	if slices.ContainsFunc(subjects, func(s SubjectReport) bool { return s.RatePerSecond > 0 }) {
		p.Note += " At a fixed rate: from when an operation should have begun."
	}
	return p
}

// shortTime formats a round number of microseconds for an axis.
func shortTime(us float64) string {
	switch {
	case us < 1e3:
		return fmt.Sprintf("%g µs", us)
	case us < 1e6:
		return fmt.Sprintf("%g ms", us/1e3)
	}
	return fmt.Sprintf("%g s", us/1e6)
}

// seriesPlots draws time series, with one plot per unit.
func seriesPlots(title string, series []Series, classes []string) []plot {
	var units []string
	byUnit := make(map[string][]curve)
	for i, s := range series {
		if len(s.Points) == 0 {
			continue
		}
		if byUnit[s.Unit] == nil {
			units = append(units, s.Unit)
		}
		byUnit[s.Unit] = append(byUnit[s.Unit], curve{name: s.Name, class: classes[i], points: s.Points})
	}
	var plots []plot
	for _, unit := range units {
		curves := byUnit[unit]
		from, to, most := math.Inf(1), math.Inf(-1), 0.0
		for _, c := range curves {
			for _, p := range c.points {
				from, to, most = min(from, p[0]), max(to, p[0]), max(most, p[1])
			}
		}
		x := linearAxis("seconds", min(from, 0), to, 8, roundText)
		x.hi = max(to, x.lo+1e-3)
		x.ticks = slices.DeleteFunc(x.ticks, func(t tick) bool { return t.value > x.hi*(1+1e-9) })
		y := linearAxis(unit, 0, most, 5, roundText)
		title := title
		if len(curves) == 1 {
			title += ": " + curves[0].name
		}
		plots = append(plots, plot{Title: title, Legend: legendOf(curves), SVG: drawLines(title, plotHeight, x, y, curves).html()})
	}
	return plots
}

// ratesPlot draws operations per second: a bar to the median, a line from the
// lowest turn to the highest, and a dot for each turn.
func ratesPlot(subjects []SubjectReport, classes []string) *plot {
	const rowHeight, barHeight, numbers = 46, 14, 8
	var most float64
	for _, s := range subjects {
		most = max(most, s.OpsPerSecond.Max)
	}
	if most == 0 {
		return nil
	}
	x := linearAxis("operations per second", 0, most, 5, roundText)
	d := &drawing{width: plotWidth, height: float64(plotTop + plotBottom + rowHeight*len(subjects)), about: "operations per second"}
	const left, right = 14.0, float64(plotWidth - plotRight - numbers)
	bottom := d.height - plotBottom
	place := func(v float64) float64 { return left + x.at(v)*(right-left) }
	for _, t := range x.ticks {
		d.line("grid", place(t.value), plotTop, place(t.value), bottom)
		d.text("tick", "middle", place(t.value), bottom+16, t.text)
	}
	d.text("label", "middle", (left+right)/2, d.height-8, x.label)
	for i, s := range subjects {
		top := float64(plotTop + rowHeight*i)
		middle := top + 22 + barHeight/2
		spread := s.OpsPerSecond
		d.text("name", "start", left, top+15, s.Name)
		d.text("number", "end", right, top+15, fmt.Sprintf("%s/s %s", NumberText(spread.Median), spreadText(&spread, "/s")))
		d.rect("bar "+classes[i], left, middle-barHeight/2, place(spread.Median)-left, barHeight)
		d.line("whisker", place(spread.Min), middle, place(spread.Max), middle)
		for n, t := range s.Turns {
			d.dot("turn", place(t.OpsPerSecond), middle, 3, fmt.Sprintf("%s, turn %d: %s/s", s.Name, n+1, NumberText(t.OpsPerSecond)))
		}
	}
	d.line("axis", left, plotTop, left, bottom)
	return &plot{Title: "Throughput", SVG: d.html(), Note: "Higher is better. Bar: median of the turns. Dots: each turn, from lowest to highest."}
}

// gauge draws a goal. The target is in the middle, better values are to the right, and each half
// spans a factor of four.
func (p *Goal) gauge() *drawing {
	const width, height, reach = 150.0, 22.0, 4.0
	target := p.target()
	if p.Value == nil || target == nil || *target == 0 {
		return nil
	}
	x := axis{lo: 1 / reach, hi: reach, log: true}
	score := func(v float64) float64 {
		switch {
		case p.AtLeast != nil:
			return v / *target
		case v <= 0: // This happens if an overhead is smaller than the variation between turns.
			return reach
		}
		return *target / v
	}
	d := &drawing{width: width, height: height, about: fmt.Sprintf("%.2f of the target", score(*p.Value))}
	place := func(v float64) float64 { return 5 + x.at(max(score(v), 1/reach))*(width-10) }
	const middle = height / 2
	class := p.class()
	d.line("rail", 5, middle, width-5, middle)
	d.line("target", width/2, 2, width/2, height-2)
	if p.Spread != nil {
		d.line("range "+class, place(p.Spread.Min), middle, place(p.Spread.Max), middle)
	}
	d.dot("value "+class, place(*p.Value), middle, 5, d.about)
	return d
}
