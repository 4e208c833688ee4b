package model

// ValidPrincipal reports whether name is valid for a principal or a group: it includes its issuer
// and is safe to display.
func ValidPrincipal(name string) bool { return validPrincipal(name) }
