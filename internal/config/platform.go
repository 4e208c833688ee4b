package config

import "time"

// Gateway configures how web pages reach objects through a node. Requests to /api/gateway/ are
// forwarded to the gateway.
type Gateway struct {
	// This is the platform's gateway, for example http://gateway:80. If empty, /api/gateway/
	// returns 503.
	URL string `yaml:"url" default:"" must:"public" env:"GATEWAY_URL" protects:"true"`
	// These are the gateways of individual environments, for /api/gateway/env/NAME/. Other names
	// use url or, if that is empty, the first of these gateways in name order.
	URLs map[string]string `yaml:"urls" default:"" must:"public" env:"GATEWAY_URLS_JSON" example:"{edge: 'http://gateway.edge'}" protects:"true"`
	// The gateway may take this long to respond, and may then pause for this long.
	Timeout time.Duration `yaml:"timeout" default:"30s" must:">0" env:"GATEWAY_TIMEOUT"`
	// Larger request bodies are refused with 413.
	MaxPayloadBytes int `yaml:"max_payload_bytes" default:"52428800" must:">=1024" unit:"bytes" env:"GATEWAY_MAX_PAYLOAD_BYTES"`
}

// Scripts configures how the source code of classes is compiled into modules that units run.
type Scripts struct {
	// This is the platform's compiler, for example http://compiler:3000. If empty, the paths for
	// scripts and artifacts return 503.
	CompilerURL string `yaml:"compiler_url" default:"" must:"public" env:"OPRC_COMPILER_URL"`
	// This timeout applies to each call to the compiler.
	CompilerTimeout time.Duration `yaml:"compiler_timeout" default:"2m" must:">0" env:"OPRC_COMPILER_TIMEOUT"`
	// If the compiler does not respond, a build is retried this many times.
	CompilerMaxRetries int `yaml:"compiler_max_retries" default:"2" must:">=0 <=10" env:"OPRC_COMPILER_MAX_RETRIES"`
	// Modules are stored in this directory, which should outlive the node. Each node has its own,
	// and fetches missing modules from the other nodes.
	ArtifactDir string `yaml:"artifact_dir" default:"/data/wasm-modules" env:"OPRC_ARTIFACT_DIR" protects:"true"`
	// Units download modules from this URL, for example http://oprc-pm:8080/api/v1/artifacts. If
	// empty, they download them from this node.
	ArtifactBaseURL string `yaml:"artifact_base_url" default:"" must:"public" env:"OPRC_ARTIFACT_BASE_URL"`
}
