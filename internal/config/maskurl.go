package config

import "strings"

// MaskURLs hides the passwords in the URLs of a text before it is shown. Messages, help and logs
// may contain such URLs unexpectedly. An unescaped password may contain characters that normally
// end a URL; in case of doubt, MaskURLs hides too much rather than too little.
func MaskURLs(text string) string {
	const separator = "://"
	if !strings.Contains(text, separator) {
		return text
	}
	var out strings.Builder
	for {
		at := strings.Index(text, separator)
		if at < 0 {
			out.WriteString(text)
			return out.String()
		}
		start := at + len(separator)
		from, to := passwordIn(text[start:], endOfURL(text, at, start)-start)
		out.WriteString(text[:start+from])
		if to > from {
			out.WriteString(mask)
		}
		text = text[start+to:]
	}
}

// endOfURL returns the index in text at which a URL ends: the closing quotation mark if the URL is quoted, and
// otherwise the next space. colon is the index of the URL's "://", and start is the index that follows it.
func endOfURL(text string, colon, start int) int {
	before := strings.TrimRight(text[:colon], "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+.-")
	if before != "" {
		if mark := before[len(before)-1]; mark == '"' || mark == '\'' || mark == '`' {
			for i := start; i < len(text); i++ {
				switch text[i] {
				case '\\':
					i++ // the next character is escaped
				case mark:
					return i
				}
			}
		}
	}
	if i := strings.IndexAny(text[start:], " \t\r\n"); i >= 0 {
		return start + i
	}
	return len(text)
}

// passwordIn returns the range of the password in text[:end], which is a URL without its scheme. If the part before "@"
// has no colon, that whole part counts as the password. The range is empty if there is no password.
func passwordIn(text string, end int) (from, to int) {
	url := text[:end]
	if next := strings.Index(url, "://"); next >= 0 {
		url = url[:next] // a list
	}
	host, _, _ := strings.Cut(url, "/")
	port := portOf(host)
	isHost := isPort(host[port:])
	if !isHost && !strings.Contains(host, "@") {
		host = url // a password with a slash
		if !strings.Contains(host, "@") {
			host, _, _ = strings.Cut(text, "\n") // or with any other character
		}
	}
	at := strings.LastIndexByte(host, '@')
	switch {
	case at >= 0:
		return strings.IndexByte(host[:at], ':') + 1, at
	case !isHost:
		return port, end // the start of a password: a list was split inside it
	}
	return 0, 0
}

// portOf returns the index at which a host's port starts, or the end of the host.
func portOf(host string) int {
	address := 0
	if strings.HasPrefix(host, "[") {
		if address = strings.IndexByte(host, ']') + 1; address == 0 {
			return len(host)
		}
	}
	if colon := strings.IndexByte(host[address:], ':'); colon >= 0 {
		return address + colon + 1
	}
	return len(host)
}

// isPort reports whether a text is empty or starts with a port number, rather than with a word that could be a
// password. The placeholder PORT counts as a number, because messages contain the literal HOST:PORT.
func isPort(text string) bool {
	rest := strings.TrimLeft(strings.Replace(text, "PORT", "0", 1), "0123456789")
	return rest == "" || rest != text && strings.IndexByte(":;,.)]}>", rest[0]) >= 0
}
