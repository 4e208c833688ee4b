package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // the formats that pack knows
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

func sorted(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }

// user is who the node runs as, and whose its data are.
const user = "oprc-pm"

// info describes a package; what its scripts do stands in them.
func (r release) info(format, binary, arch string) *nfpm.Info {
	in := func(name string) string { return filepath.Join(r.top, "deploy/package", name) }
	own := func(owner string, mode os.FileMode) *files.ContentFileInfo {
		return &files.ContentFileInfo{Owner: owner, Group: user, Mode: mode, MTime: r.time}
	}
	plain := func(mode os.FileMode) *files.ContentFileInfo {
		return &files.ContentFileInfo{Mode: mode, MTime: r.time}
	}
	contents := files.Contents{
		{Source: binary, Destination: "/usr/bin/oprc-pm", FileInfo: plain(0o755)},
		{Source: in("oprc-pm.service"), Destination: "/usr/lib/systemd/system/oprc-pm.service", FileInfo: plain(0o644)},
		// Settings may hold secrets: others need not read them.
		{Destination: "/etc/oprc-pm", Type: files.TypeDir, FileInfo: own("root", 0o750)},
		{Source: in("config.yaml"), Destination: "/etc/oprc-pm/config.yaml", Type: files.TypeConfigNoReplace, FileInfo: own("root", 0o640)},
		// The unit lets the node write there, and not make it.
		{Destination: "/var/backups/oprc-pm", Type: files.TypeDir, FileInfo: own(user, 0o700)},
		{Source: filepath.Join(r.top, "deploy/config/reference.yaml"), Destination: "/usr/share/doc/oprc-pm/reference.yaml", FileInfo: plain(0o644)},
		{Source: filepath.Join(r.top, "docs/operations.md"), Destination: "/usr/share/doc/oprc-pm/operations.md", FileInfo: plain(0o644)},
		{Source: filepath.Join(r.top, "docs/machines.md"), Destination: "/usr/share/doc/oprc-pm/machines.md", FileInfo: plain(0o644)},
		{Source: filepath.Join(r.top, "docs/troubleshooting.md"), Destination: "/usr/share/doc/oprc-pm/troubleshooting.md", FileInfo: plain(0o644)},
		{Source: filepath.Join(r.top, "docs/recovery.md"), Destination: "/usr/share/doc/oprc-pm/recovery.md", FileInfo: plain(0o644)},
		{Source: r.notesFile(), Destination: "/usr/share/doc/oprc-pm/release-notes.md", FileInfo: plain(0o644)},
		{Source: filepath.Join(r.top, "LICENSE"), Destination: "/usr/share/doc/oprc-pm/copyright", FileInfo: plain(0o644)},
	}
	info := &nfpm.Info{
		Name: "oprc-pm", Arch: arch, Platform: "linux", Version: r.version.ofPackage(), VersionSchema: "none", Release: "1",
		Section: "admin", Priority: "optional", Maintainer: "the authors of oprc-pm <oprc-pm@users.noreply.github.com>",
		Description: "Package Manager of an Object-as-a-Service platform\nThe control plane that holds packages and deployments, and drives the clusters.",
		Homepage:    repository, License: "Apache-2.0", MTime: r.time,
		Overridables: nfpm.Overridables{
			Contents: contents,
			Scripts: nfpm.Scripts{
				PreInstall: in("preinstall.sh"), PostInstall: in("postinstall.sh"), PreRemove: in("preremove.sh"), PostRemove: in("postremove.sh"),
			},
			RPM: nfpm.RPM{BuildHost: "release", Summary: "Package Manager of an Object-as-a-Service platform"},
		},
	}
	// For the scripts, which run before other files are there.
	if format == "deb" {
		info.Deb.Predepends = []string{"passwd"}
	} else {
		info.Depends = []string{"shadow-utils"}
	}
	return nfpm.WithDefaults(info)
}

// pack makes a deb or an rpm.
func (r release) pack(format, binary, arch string) error {
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	info := r.info(format, binary, arch)
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	// GitHub would rename a file with a tilde, and its checksum would then name an absent file.
	out, err := os.Create(filepath.Join(r.out, strings.ReplaceAll(packager.ConventionalFileName(info), "~", "-")))
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, out), out.Close())
}
