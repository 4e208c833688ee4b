package diagnosis

// Build identifies the running program.
type Build struct {
	Version string `json:"version"`
	// Revision of the source, with + if it had uncommitted changes.
	Revision string `json:"revision"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}
