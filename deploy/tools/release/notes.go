package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

const repository = "https://github.com/oprc/oprc-pm"

// relativeLink matches the target of a link in Markdown that names no host, as a path and an anchor.
var relativeLink = regexp.MustCompile(`\]\(([^):#]*)(#[^)]*)?\)`)

// notesFile is where the release has its notes.
func (r release) notesFile() string { return filepath.Join(r.out, path.Base(notes)) }

// writeNotes copies the release notes. They are read outside the repository, so their links lead to the release's commit.
func (r release) writeNotes() error {
	text, err := os.ReadFile(filepath.Join(r.top, notes))
	if err != nil {
		return err
	}
	linked := relativeLink.ReplaceAllStringFunc(string(text), func(link string) string {
		parts, file := relativeLink.FindStringSubmatch(link), notes
		if parts[1] != "" {
			file = path.Join(path.Dir(notes), parts[1])
		}
		return "](" + repository + "/blob/" + r.version.inGit() + "/" + file + parts[2] + ")"
	})
	return os.WriteFile(r.notesFile(), []byte(linked), 0o644)
}

// inGit returns the tag of a version, or its commit if it has no tag.
func (v version) inGit() string {
	if _, commit, isUntagged := strings.Cut(string(v), "+"); isUntagged {
		return strings.TrimSuffix(commit, ".dirty")
	}
	return "v" + v.ofChart()
}
