package model

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Image references have the syntax that container runtimes use: [HOST[:PORT]/]PATH[:TAG][@DIGEST].

const (
	maxImagePath = 255
	maxImageTag  = 128
)

// ImageProblem describes the problem with a container image reference, as the end of a sentence, or
// returns "".
func ImageProblem(reference string) string {
	problem := imageFault(reference)
	if problem == "" {
		return ""
	}
	if reference == "" {
		return "must not be empty: name an image, or leave the field out"
	}
	for _, r := range reference {
		if r <= ' ' || r > '~' || strings.ContainsRune(`"'<>{}$`, r) {
			return "must not hold " + cmp.Or(decode.OddSpace(r), decode.Quote(string(r)))
		}
	}
	if strings.Contains(reference, "://") {
		return "must not begin with a scheme such as https://"
	}
	return problem
}

// imageFault is ImageProblem for a reference that contains only legal characters.
func imageFault(reference string) string {
	name, digest, digested := strings.Cut(reference, "@")
	if digested && !isDigest(digest) {
		return "must have a digest such as sha256: and 64 digits of 0-9 and a-f after the @"
	}
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		if !isImageTag(name[colon+1:]) {
			return "must have a tag of at most 128 letters, digits, '_', '.' and '-' after the last colon"
		}
		name = name[:colon]
	}
	host, path, hosted := strings.Cut(name, "/")
	// Otherwise it is the first part of the path, at the runtime's default registry.
	if hosted = hosted && (host == "localhost" || strings.ContainsAny(host, ".:") || strings.ToLower(host) != host) && isImageHost(host); !hosted {
		path = name
	}
	switch {
	case len(path) > maxImagePath:
		return "must have a path of at most 255 characters"
	case !isImagePath(path):
		return "must be like registry.example:5000/shop/cart:1.4, with a path of a-z, 0-9 and single '.', '_' or '-' between them"
	case len(reference) == 64 && strings.Trim(reference, "0123456789abcdef") == "":
		return "must be a name, not the id of an image"
	}
	return ""
}

// digestLengths are the lengths of digests by algorithm.
var digestLengths = map[string]int{"sha256": 64, "sha384": 96, "sha512": 128}

func isDigest(digest string) bool {
	algorithm, digits, _ := strings.Cut(digest, ":")
	length, known := digestLengths[algorithm]
	return known && len(digits) == length && strings.Trim(digits, "0123456789abcdef") == ""
}

func isImageTag(tag string) bool {
	if tag == "" || len(tag) > maxImageTag || tag[0] == '.' || tag[0] == '-' {
		return false
	}
	for i := range len(tag) {
		if c := tag[i]; !isAlphanumeric(c) && c != '_' && c != '.' && c != '-' {
			return false
		}
	}
	return true
}

func isImageHost(host string) bool {
	if address, isIPv6 := strings.CutPrefix(host, "["); isIPv6 {
		address, port, _ := strings.Cut(address, "]")
		return address != "" && strings.Trim(address, "0123456789abcdefABCDEF:") == "" && (port == "" || isPort(port))
	}
	name, port, ported := strings.Cut(host, ":")
	if ported && !isPort(":"+port) {
		return false
	}
	for part := range strings.SplitSeq(name, ".") {
		if part == "" || !isAlphanumeric(part[0]) || !isAlphanumeric(part[len(part)-1]) {
			return false
		}
		for i := range len(part) {
			if !isAlphanumeric(part[i]) && part[i] != '-' {
				return false
			}
		}
	}
	return true
}

func isPort(text string) bool { return len(text) > 1 && text[0] == ':' && isDigits(text[1:]) }

// isImagePath checks parts of a-z and 0-9 with one '.', one or two '_' or any number of '-'
// between them.
func isImagePath(path string) bool {
	inWord := false
	for i := 0; i < len(path); {
		c := path[i]
		if 'a' <= c && c <= 'z' || '0' <= c && c <= '9' {
			inWord = true
			i++
			continue
		}
		if !inWord {
			return false
		}
		inWord = false
		run := i
		for run < len(path) && path[run] == c {
			run++
		}
		if count := run - i; c != '-' && count > 1 && (c != '_' || count > 2) || strings.IndexByte("/._-", c) < 0 {
			return false
		}
		i = run
	}
	return inWord
}
