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

// Scripts configures how the source code of classes is compiled, and how the modules that units
// run are stored and served.
type Scripts struct {
	// This is the platform's compiler, for example http://compiler:3000. If empty, the paths for
	// scripts return 503.
	CompilerURL string `yaml:"compiler_url" default:"" must:"public" env:"OPRC_COMPILER_URL"`
	// This timeout applies to each call to the compiler.
	CompilerTimeout time.Duration `yaml:"compiler_timeout" default:"2m" must:">0" env:"OPRC_COMPILER_TIMEOUT"`
	// If the compiler does not respond, a build is retried this many times.
	CompilerMaxRetries int `yaml:"compiler_max_retries" default:"2" must:">=0 <=10" env:"OPRC_COMPILER_MAX_RETRIES"`
	// Each node stores modules in wasm-modules below this directory, which should outlive the node.
	// If empty, the node uses cluster.data_dir, and also finds the modules below /data/wasm-modules.
	ArtifactDir string `yaml:"artifact_dir" default:"" env:"OPRC_ARTIFACT_DIR" protects:"true"`
	// A node refuses further modules when its modules take this much space, or when its disk would
	// become short of space (see the section disk). Nothing is removed by itself.
	ArtifactMaxBytes int `yaml:"artifact_max_bytes" default:"10737418240" must:">0" unit:"bytes"`
	// If set, this plain HTTP port serves GET /api/v1/artifacts/ID and nothing else, for data grids.
	// It has connection limits of its own, as high as those of the API.
	ArtifactAddr string `yaml:"artifact_addr" default:"" must:"optional"`
	// Units download modules from this URL, for example http://oprc-pm:8082/api/v1/artifacts. If
	// empty, they download them from this node's server.http_addr. Several nodes need one URL.
	ArtifactBaseURL string `yaml:"artifact_base_url" default:"" must:"public" env:"OPRC_ARTIFACT_BASE_URL"`
}
