package config

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// All that YAML 1.2, JSON and TOML allow gives the same settings as the plain form.
func TestFormsOfSettingsFiles(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"plain":             "cluster:\n  data_dir: /d?x\n",
		"version":           "%YAML 1.2\n---\ncluster:\n  data_dir: /d?x\n...\n",
		"empty documents":   "---\n---\ncluster:\n  data_dir: /d?x\n---\n# the end\n",
		"tab in blank line": "cluster:\n\t\n  data_dir: /d?x\t\n",
		"tab in comment":    "cluster:\n\t# where\n  data_dir:\t/d?x\n",
		"braces":            "cluster: {data_dir: /d?x}\n",
		"escaped slash":     `cluster: {data_dir: "\/d?x"}`,
		"JSON and a comma":  `{"cluster": {"data_dir": "\/d?x",}}`,
		"JSON":              `{"cluster": {"data_dir": "\/d\u003fx"}}`,
		"alias":             "cluster:\n  cluster_addr: &a ':7000'\n  gossip_addr: *a\n  data_dir: /d?x\n",
		"line ends of Mac":  "cluster:\r  data_dir: /d?x\r",
		"TOML":              "[cluster]\ndata_dir = '/d?x'\n",
		"TOML, dotted":      "cluster.data_dir = \"/d?x\"\nserver.max_conns = 4_096.0\n",
	} {
		c, err := Load("settings", []byte(text), nil)
		if err != nil || c.Cluster.DataDir != "/d?x" || c.Server.MaxConns != 4096 {
			t.Errorf("%s: got %q and %d, error %v", name, c.Cluster.DataDir, c.Server.MaxConns, err)
		}
	}
}

// What would be misread is refused, with its line and what to do.
func TestMisreadSettingsAreRefused(t *testing.T) {
	t.Parallel()
	const noBreak = "a no-break space (U+00A0)"
	for text, want := range map[string]string{
		"cluster:\n  data_dir: /d\u00a0\n":            "line 2, column 13: the text has " + noBreak,
		"cluster:\n  data_dir: \u200b/d\n":            "line 2, column 13: the text has a zero width space (U+200B)",
		"cluster:\n  data_dir:\u00a0/d\n":             "line 2, column 3: the text has " + noBreak,
		"cluster:\n\u00a0 data_dir: /d\n":             "line 2 begins with " + noBreak,
		"cluster:\n  data_dir: “/d”\n":                "line 2, column 13: the text is in typographic quotes",
		"cluster:\n\tdata_dir: /d\n":                  "line 2, column 1: a tab stands where the indentation is",
		"```\ncluster: {}\n```\n":                     "line 1, column 1: ``` belongs to the page",
		"cluster: {node_name: a}\n---\ncluster: {}\n": "line 3: there is more than one YAML document",
		"{\"cluster\": {}\n \"server\": {}}":          "malformed JSON at line 2, column 2",
		"[cluster]\ndata_dir = “/d”\n":                "line 2: '“' (U+201C) stands where",
		"[cluster]\ndata_dir\u00a0= '/d'\n":           `line 2: '\u00a0' (U+00A0) stands where`,
		"[cluster]\ndata_dir = '/d\n":                 "line 2: ",
	} {
		_, err := Load("settings", []byte(text), nil)
		if err == nil || !strings.HasPrefix(err.Error(), "settings: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want %s", text, err, want)
		}
	}
}

// The grants file is read as settings are: a grant in a form that was skipped would be missing.
func TestFormsOfGrants(t *testing.T) {
	t.Parallel()
	want := GrantsFile{
		Grants: []FileGrant{{Principal: "token:abc", Role: "admin"}, {Group: "ops", Role: "viewer"}},
		Tokens: []FileToken{{ID: "abc", SHA256: "0012", ExpiresAt: time.Date(2027, 3, 20, 13, 49, 12, 0, time.UTC)}},
	}
	written, err := want.YAML()
	if err != nil {
		t.Fatal(err)
	}
	const list = "grants:\n- {principal: 'token:abc', role: admin}\n- {group: ops, role: viewer}\n"
	const token = "tokens:\n- {id: abc, sha256: 0012, expires_at: 2027-03-20T13:49:12Z}\n"
	for name, text := range map[string]string{
		"as written": string(written), "by hand": "\ufeff%YAML 1.2\n---\n" + list + "\t\n" + token,
		"UTF-16": "\xff\xfe" + strings.Join(strings.Split(list+token, ""), "\x00") + "\x00",
		"JSON": `{"grants": [{"principal": "token:abc", "role": "admin"}, {"group": "ops", "role": "viewer"}],
			"tokens": [{"id": "abc", "sha256": "0012", "expires_at": "2027-03-20T13:49:12Z"}]}`,
	} {
		got, err := ReadGrants([]byte(text))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: error %v, -want +got\n%s", name, err, diff)
		}
	}
	for text, want := range map[string]string{
		list + "---\n" + token:                  "read grants: line 5: there is more than one YAML document",
		list + "grants: []\n":                   "read grants: line 4: grants: is given twice, first in line 1",
		"grants:\n- {rol: admin}\n":             "read grants: line 2: grants[0].rol: unknown key, did you mean role?",
		"# nobody\n":                            "read grants: it is empty; to revoke all grants, write grants: []",
		"grants:\n- admin\n":                    "read grants: line 2: grants[0]: must be a section",
		"tokens:\n- {expires_at: 2027-03-20}\n": "read grants: line 2: tokens[0].expires_at: ",
	} {
		if _, err := ReadGrants([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got error %v, want %s", text, err, want)
		}
	}
}

// A value that YAML reads as a comment is reported, without revealing a secret.
func TestCommentInPlaceOfAValue(t *testing.T) {
	t.Parallel()
	c, err := Load("settings", []byte("storage:\n  etcd:\n    password: #s3cret\n    username: # nobody\nserver:\n  max_conns: #12\n"), nil)
	want := "settings: line 3: storage.etcd.password: a # begins a comment, so nothing is set: if it is part of the value, put the value in quotes"
	if got := strings.Join(c.Warnings, "\n"); err != nil || got != want {
		t.Errorf("got %q, error %v, want %q", got, err, want)
	}
}

func TestSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []string{"pm-2", "pm-2:7946", "10.0.0.1:7946", "::1", "[::1]", "[fe80::1%eth0]:7946"} {
		if err := checkSeed(seed); err != nil {
			t.Error(err)
		}
	}
}
