package bench

import (
	"fmt"
	"html"
	htmltemplate "html/template"
	"strconv"
	"strings"
)

// drawing collects the elements of one inline SVG. Colors are CSS classes, which the page's style
// sheet defines for light and dark mode.
type drawing struct {
	width, height float64
	// about describes the drawing for screen readers.
	about string
	body  strings.Builder
}

func coordinate(v float64) string { return strconv.FormatFloat(v, 'f', 1, 64) }

func (d *drawing) line(class string, x1, y1, x2, y2 float64) {
	fmt.Fprintf(&d.body, `<line class="%s" x1="%s" y1="%s" x2="%s" y2="%s"/>`,
		class, coordinate(x1), coordinate(y1), coordinate(x2), coordinate(y2))
}

// text writes at x, y; anchor is start, middle or end.
func (d *drawing) text(class, anchor string, x, y float64, text string) {
	fmt.Fprintf(&d.body, `<text class="%s" text-anchor="%s" x="%s" y="%s">%s</text>`,
		class, anchor, coordinate(x), coordinate(y), html.EscapeString(text))
}

func (d *drawing) rect(class string, x, y, width, height float64) {
	fmt.Fprintf(&d.body, `<rect class="%s" x="%s" y="%s" width="%s" height="%s" rx="2"/>`,
		class, coordinate(x), coordinate(y), coordinate(max(width, 0)), coordinate(height))
}

// dot draws a dot with a tooltip.
func (d *drawing) dot(class string, x, y, radius float64, title string) {
	fmt.Fprintf(&d.body, `<circle class="%s" cx="%s" cy="%s" r="%s"><title>%s</title></circle>`,
		class, coordinate(x), coordinate(y), coordinate(radius), html.EscapeString(title))
}

func (d *drawing) path(class string, points [][2]float64, title string) {
	if len(points) == 0 {
		return
	}
	var steps strings.Builder
	for i, p := range points {
		command := "L"
		if i == 0 {
			command = "M"
		}
		steps.WriteString(command + coordinate(p[0]) + " " + coordinate(p[1]))
	}
	fmt.Fprintf(&d.body, `<path class="%s" d="%s"><title>%s</title></path>`, class, steps.String(), html.EscapeString(title))
}

// html is the whole element. All text in it was escaped when it was drawn.
func (d *drawing) html() htmltemplate.HTML {
	return htmltemplate.HTML(fmt.Sprintf(`<svg viewBox="0 0 %s %s" style="max-width:%spx" role="img" aria-label="%s">%s</svg>`,
		coordinate(d.width), coordinate(d.height), coordinate(d.width), html.EscapeString(d.about), d.body.String()))
}

// legend is a name next to its color.
type legend struct {
	Name string
	// Class is the CSS class of the lines.
	Class string
}

// plot is a drawing with its title, legend and note.
type plot struct {
	Title  string
	Legend []legend
	SVG    htmltemplate.HTML
	// Note is shown below the plot.
	Note string
	// Tall plots have other plots next to them.
	Tall bool
}

// coloursOf assigns a class to each name. Reference subjects get the same color in every plot of a
// report.
func coloursOf(names []string) []string {
	fixed := []struct {
		part   string
		colour int
	}{{"etcd", 1}, {"plain", 7}, {"fsync", 6}}
	free := []int{0, 2, 3, 4, 5} // the style sheet has c0 to c7
	classes := make([]string, len(names))
	next := 0
	for i, name := range names {
		colour := -1
		for _, f := range fixed {
			if strings.Contains(name, f.part) {
				colour = f.colour
			}
		}
		if colour < 0 {
			colour = free[next%len(free)]
			next++
		}
		classes[i] = "c" + strconv.Itoa(colour)
	}
	return classes
}
