package model

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var updateManual = flag.Bool("update", false, "write the verdicts into docs/troubleshooting.md")

// TestVerdictsInTheManual compares the table of causes with its generated copy in the manual.
func TestVerdictsInTheManual(t *testing.T) {
	t.Parallel()
	const path = "../docs/troubleshooting.md"
	var rows strings.Builder
	rows.WriteString("\n| verdict | reason | what it means, and what to do |\n|---|---|---|\n")
	for _, c := range causes {
		if c.advice == "" {
			t.Errorf("the cause %q has no advice", c.reason)
		}
		fmt.Fprintf(&rows, "| %s | `%s` | %s |\n", c.level, cmp.Or(c.reason, "…"), c.advice)
	}
	page, err := os.ReadFile(path)
	parts := regexp.MustCompile(`(?s)^(.*-update -->\n).*(<!-- end -->.*)$`).FindStringSubmatch(string(page))
	if parts == nil {
		t.Fatalf("%s lacks the marks of its table (%v)", path, err)
	}
	want := parts[1] + rows.String() + "\n" + parts[2]
	if *updateManual {
		if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s differs from the table of causes; write it with -update", path)
	}
}

// TestEachAdviceIsTested asks for a test that runs the command of each cause as it is printed.
func TestEachAdviceIsTested(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("../cmd/oprc-pm/*_test.go")
	var tests strings.Builder
	for i := 0; err == nil && i < len(paths); i++ {
		var text []byte
		text, err = os.ReadFile(paths[i])
		tests.Write(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range causes {
		if name := "TestAdviceFor" + c.reason; c.next != nil && !strings.Contains(tests.String(), "\nfunc "+name+"(") {
			t.Errorf("a verdict prints a command, and cmd/oprc-pm lacks %s; see advice_test.go there", name)
		}
	}
}
