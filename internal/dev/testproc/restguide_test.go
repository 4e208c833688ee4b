package testproc

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// specifiedRoutes are the routes that the specification lists. NAME stands for a parameter of the path.
var specifiedRoutes = []string{
	"POST /packages", "GET /packages", "GET /packages/NAME", "DELETE /packages/NAME",
	"POST /deployments", "GET /deployments", "DELETE /deployments/NAME?cluster",
	"GET /deployment-records", "GET /deployment-records?cluster", "GET /deployment-records/NAME", "GET /deployment-records/NAME?cluster",
	"GET /deployment-status/NAME", "GET /deployment-status/NAME?cluster",
	"GET /clusters", "GET /clusters/NAME/health", "GET /classes", "GET /functions",
}

// routeOf returns the route that a command of the guide calls, in the form of specifiedRoutes.
func routeOf(command string) string {
	target := regexp.MustCompile(`\$API(/[\w-]+)(/[\w-]+)?([\w/]*)(\S*)`).FindStringSubmatch(command)
	if target == nil {
		return ""
	}
	method := "GET"
	if named := regexp.MustCompile(`-X (\w+)`).FindStringSubmatch(command); named != nil {
		method = named[1]
	} else if strings.Contains(command, " --json ") {
		method = "POST"
	}
	route := method + " " + target[1]
	if target[2] != "" {
		route += "/NAME" + target[3]
	}
	if strings.Contains(target[4], "cluster=") {
		route += "?cluster"
	}
	return route
}

// TestRESTGuide types the commands of docs/rest.md after make run, and compares their output with the page.
func TestRESTGuide(t *testing.T) {
	t.Parallel()
	n := makeRun(t)
	var called []string
	for _, e := range exchangesOf(t, strings.ReplaceAll(readTop(t, "docs/rest.md"), "localhost:8080", n.node.Addrs.HTTP)) {
		if route := routeOf(e.command); strings.HasPrefix(route, "GET /deployment-") { // the CRMs may be behind, as the guide says
			n.soonSees(e.command, patternOf(e.shown).String())
		}
		n.replay(e)
		if e.shown != "" {
			called = append(called, routeOf(e.command))
		}
	}
	for _, route := range specifiedRoutes {
		if !slices.Contains(called, route) {
			t.Errorf("the guide shows no response of %s", route)
		}
	}
}
