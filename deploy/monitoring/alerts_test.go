package main

import (
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
)

// alerts reads the file as Prometheus does.
func alerts(t *testing.T) []rulefmt.Rule {
	t.Helper()
	groups, errs := rulefmt.ParseFile(alertsFile, false, model.UTF8Validation, promQL, slog.New(slog.DiscardHandler))
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	var all []rulefmt.Rule
	for _, group := range groups.Groups {
		all = append(all, group.Rules...)
	}
	return all
}

var alertHeading = regexp.MustCompile(`(?m)^### (Oprc\w+)$`)

// TestEachAlertHasItsHeading compares the alerts with the runbook, both ways.
func TestEachAlertHasItsHeading(t *testing.T) {
	t.Parallel()
	const runbook = "docs/operations.md"
	text, err := os.ReadFile("../../" + runbook)
	if err != nil {
		t.Fatal(err)
	}
	var headings, names []string
	for _, m := range alertHeading.FindAllStringSubmatch(string(text), -1) {
		headings = append(headings, m[1])
	}
	for _, alert := range alerts(t) {
		names = append(names, alert.Alert)
		want := "https://github.com/oprc/oprc-pm/blob/main/" + runbook + "#" + strings.ToLower(alert.Alert)
		if got := alert.Annotations["runbook_url"]; got != want {
			t.Errorf("%s links to %q, want %q", alert.Alert, got, want)
		}
		if s := alert.Labels["severity"]; s != "critical" && s != "warning" {
			t.Errorf("%s has severity %q", alert.Alert, s)
		}
	}
	if !slices.Equal(headings, names) {
		t.Errorf("%s has headings for\n%v, the alerts are, in their order,\n%v", runbook, headings, names)
	}
}

// TestFilesAreMade: the checked-in files match what the tables generate.
func TestFilesAreMade(t *testing.T) {
	t.Parallel()
	files, err := made()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(name); err != nil || string(got) != string(want) {
			t.Errorf("%s isn't what make monitoring writes (%v)", name, err)
		}
	}
}
