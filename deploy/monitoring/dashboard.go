package main

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/statetimeline"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// A board is a dashboard: rows of panels.
type board struct {
	file, title, about string
	rows               []row
}

type row struct {
	title  string
	panels []panel
}

// look is how a panel shows its queries.
type look int

const (
	lines  look = iota
	areas       // on top of each other
	number      // the newest value alone
	states      // one bar per series, colored by panel.says
)

// A panel answers one question.
type panel struct {
	title string
	look  look
	// unit is a Grafana unit.
	unit string
	// about explains what the title does not.
	about   string
	queries []query
	// says maps values to a text and a color.
	says []saying
	// paint maps the legend of a series to its color, where colors have a meaning.
	paint map[string]string
	// bad is the threshold at which a number turns red.
	bad float64
}

// A query's expression uses {@} or {@,…} as a placeholder for the selected control plane.
type query struct{ expr, legend string }

type saying struct {
	value        float64
	text, colour string
}

// The variables of each dashboard, as queries refer to them.
const here = `namespace=~"$namespace",job="$job"`

func (q query) text() string { return strings.ReplaceAll(q.expr, "{@", "{"+here) }

// Grafana's grid is 24 columns wide, and the panels of a row share it. Number panels are small;
// other panels fit three to a line.
const (
	numberWidth, numberHeight = 4, 4
	panelWidth, panelHeight   = 8, 8
)

//nolint:staticcheck // The newer schema is for the newest Grafana only.
func (b board) build() (dashboard.Dashboard, error) {
	d := dashboard.NewDashboardBuilder(b.title).
		Uid(strings.TrimSuffix("oprc-pm-"+b.file, ".json")).Description(b.about).Tags([]string{"oprc-pm"}).
		Time("now-1h", "now").Refresh("30s").Tooltip(dashboard.DashboardCursorSyncCrosshair).
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Label("Prometheus").Type("prometheus")).
		WithVariable(choice("namespace", "Namespace", "label_values(oprc_http_connections_open, namespace)").
			IncludeAll(true).AllValue(".*").Current(dashboard.VariableOption{
			Text: dashboard.StringOrArrayOfString{String: cog.ToPtr("All")}, Value: dashboard.StringOrArrayOfString{String: cog.ToPtr("$__all")},
		})).
		WithVariable(choice("job", "Control plane", `label_values(oprc_http_connections_open{namespace=~"$namespace"}, job)`)).
		Link(dashboard.NewDashboardLinkBuilder("Dashboards of oprc-pm").Type(dashboard.DashboardLinkTypeDashboards).
			Tags([]string{"oprc-pm"}).KeepTime(true).IncludeVars(true))
	id := uint32(0)
	next := func() uint32 { id++; return id }
	for _, r := range b.rows {
		d.WithRow(dashboard.NewRowBuilder(r.title).Id(next()))
		for _, p := range r.panels {
			d.WithPanel(numbered{p, next()})
		}
	}
	return d.Build()
}

func choice(name, label, query string) *dashboard.QueryVariableBuilder {
	return dashboard.NewQueryVariableBuilder(name).Label(label).Datasource(source()).
		Query(dashboard.StringOrMap{String: &query}).Refresh(dashboard.VariableRefreshOnTimeRangeChanged)
}

func source() common.DataSourceRef {
	return common.DataSourceRef{Type: cog.ToPtr("prometheus"), Uid: cog.ToPtr("${datasource}")}
}

// numbered is a panel with its id in the dashboard.
type numbered struct {
	panel
	id uint32
}

// Build implements cog.Builder.
func (n numbered) Build() (dashboard.Panel, error) {
	built, err := n.panel.Build()
	built.Id = &n.id
	return built, err
}

// Build implements cog.Builder.
func (p panel) Build() (dashboard.Panel, error) {
	built, err := p.visual().Build()
	if err != nil {
		return built, err
	}
	built.Title, built.Datasource = &p.title, cog.ToPtr(source())
	if p.about != "" {
		built.Description = &p.about
	}
	if p.unit != "" {
		built.FieldConfig.Defaults.Unit = &p.unit
	}
	built.GridPos = &dashboard.GridPos{W: panelWidth, H: panelHeight}
	if p.look == number {
		built.GridPos = &dashboard.GridPos{W: numberWidth, H: numberHeight}
	}
	if len(p.says) > 0 {
		options := map[string]dashboard.ValueMappingResult{}
		for i, s := range p.says {
			options[strconv.FormatFloat(s.value, 'g', -1, 64)] = dashboard.ValueMappingResult{Text: &s.text, Color: &s.colour, Index: cog.ToPtr(int32(i))}
		}
		built.FieldConfig.Defaults.Mappings = []dashboard.ValueMapping{{ValueMap: &dashboard.ValueMap{Type: dashboard.MappingTypeValueToText, Options: options}}}
	}
	for _, name := range slices.Sorted(maps.Keys(p.paint)) {
		built.FieldConfig.Overrides = append(built.FieldConfig.Overrides, dashboard.DashboardFieldConfigSourceOverrides{
			Matcher:    dashboard.MatcherConfig{Id: "byName", Options: name},
			Properties: []dashboard.DynamicConfigValue{{Id: "color", Value: map[string]string{"mode": "fixed", "fixedColor": p.paint[name]}}},
		})
	}
	for i, q := range p.queries {
		target, err := prometheus.NewDataqueryBuilder().Datasource(source()).RefId(string(rune('A' + i))).
			Expr(q.text()).LegendFormat(q.legend).Range().Build()
		if err != nil {
			return built, err
		}
		built.Targets = append(built.Targets, target)
	}
	return built, nil
}

// visual builds the settings that are specific to the panel's look.
func (p panel) visual() cog.Builder[dashboard.Panel] {
	switch p.look {
	case number:
		steps := []dashboard.Threshold{{Color: green}}
		if p.bad > 0 {
			steps = append(steps, dashboard.Threshold{Value: &p.bad, Color: red})
		}
		return stat.NewPanelBuilder().GraphMode(common.BigValueGraphModeNone).NoValue("–").Orientation(common.VizOrientationAuto).
			ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"})).
			Thresholds(dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(steps))
	case states:
		return statetimeline.NewPanelBuilder().FillOpacity(80).
			Legend(common.NewVizLegendOptionsBuilder().ShowLegend(false).DisplayMode(common.LegendDisplayModeHidden).Placement(common.LegendPlacementBottom))
	}
	built := timeseries.NewPanelBuilder().Min(0).FillOpacity(8).ShowPoints(common.VisibilityModeNever).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom))
	if p.look == areas {
		built.FillOpacity(40).Stacking(common.NewStackingConfigBuilder().Mode(common.StackingModeNormal))
	}
	return built
}
