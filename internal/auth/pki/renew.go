package pki

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Renew replaces the certificates at path, which is a file or a folder of files, with new ones for the same keys. It
// keeps the keys so that a certificate file and its key file always match, whenever a node reloads them. hosts, if any,
// are the new hosts of the API certificate.
func (f Folder) Renew(path string, hosts []string, life time.Duration) (renewed []string, err error) {
	for _, host := range hosts {
		if err := CheckHost(host); err != nil {
			return nil, err
		}
	}
	files, err := certificateFiles(path)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		done, err := f.renewFile(file, hosts, life)
		if err != nil {
			return renewed, fmt.Errorf("%s: %w", file, err)
		}
		if done {
			renewed = append(renewed, file)
		}
	}
	if len(renewed) == 0 {
		return nil, fmt.Errorf("%s holds no certificate to renew; to renew an authority, name its file in %s", path, f.Path)
	}
	return renewed, nil
}

func (f Folder) renewFile(file string, hosts []string, life time.Duration) (bool, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return false, err
	}
	certs, err := ParseCertificates(data)
	if err != nil {
		return false, err
	}
	for _, use := range Uses {
		authority, err := f.authority(use)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return false, err
		}
		if authority.IsOwnCertificate(certs[0]) {
			return f.renewAuthority(authority, use, file, data)
		}
		if !authority.Signed(certs[0]) {
			continue
		}
		if use != UseAPI {
			hosts = nil
		}
		fresh, err := authority.Renew(certs[0], hosts, f.Now(), life)
		if err != nil {
			return false, err
		}
		return true, write(file, fresh)
	}
	return false, fmt.Errorf("none of the authorities in %s has signed the certificate of %q", f.Path, certs[0].Subject.CommonName)
}

// renewAuthority handles a file that holds an authority's own certificate. If the file is the original, which is stored
// next to the authority's key, the certificate is renewed. Any other such file is a copy, and is only overwritten with
// the original. The result reports whether the file was written.
func (f Folder) renewAuthority(authority *Authority, use Use, file string, data []byte) (bool, error) {
	own := f.file(AuthorityCertFile(use))
	if filepath.Clean(file) == own {
		fresh, err := authority.Renew(authority.Cert, nil, f.Now(), AuthorityLifetime)
		if err != nil {
			return false, err
		}
		return true, write(file, fresh)
	}
	now, err := os.ReadFile(own)
	if err != nil || bytes.Equal(now, data) {
		return false, err
	}
	return true, write(file, now)
}

// certificateFiles returns the path itself if it is a file, or the certificate files in it if it is
// a folder.
func certificateFiles(path string) ([]string, error) {
	files, err := Files(path)
	return slices.DeleteFunc(files, func(file string) bool { return filepath.Base(file) == GossipFile }), err
}

// Files returns the path itself if it is a file, or the certificate and gossip key files in it if
// it is a folder.
func Files(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), certSuffix) || entry.Name() == GossipFile {
			files = append(files, filepath.Join(path, entry.Name()))
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no file *%s", path, certSuffix)
	}
	return files, nil
}
