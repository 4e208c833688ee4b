package config

import "time"

// Gateway is how web pages reach objects through a node: what is sent to /api/gateway/ goes
// there.
type Gateway struct {
	// The platform's gateway, as http://gateway:80. Empty: /api/gateway/ answers 503.
	URL string `yaml:"url" default:"" must:"public" env:"GATEWAY_URL"`
	// The gateways of single environments, for /api/gateway/env/NAME/. Other names get url,
	// or without it the first of these by name.
	URLs map[string]string `yaml:"urls" default:"" must:"public" env:"GATEWAY_URLS_JSON" example:"{edge: 'http://gateway.edge'}"`
	// So long it may take to answer, and then be silent.
	Timeout time.Duration `yaml:"timeout" default:"30s" must:">0" env:"GATEWAY_TIMEOUT"`
	// Larger request bodies are refused with 413.
	MaxPayloadBytes int `yaml:"max_payload_bytes" default:"52428800" must:">=1024" unit:"bytes" env:"GATEWAY_MAX_PAYLOAD_BYTES"`
}

// Scripts is how the sources of classes become modules that units run.
type Scripts struct {
	// The platform's compiler, as http://compiler:3000. Empty: the paths for scripts and
	// artifacts answer 503.
	CompilerURL string `yaml:"compiler_url" default:"" must:"public" env:"OPRC_COMPILER_URL"`
	// For one call of it.
	CompilerTimeout time.Duration `yaml:"compiler_timeout" default:"2m" must:">0" env:"OPRC_COMPILER_TIMEOUT"`
	// How often a build is tried again that the compiler did not answer.
	CompilerMaxRetries int `yaml:"compiler_max_retries" default:"2" must:">=0 <=10" env:"OPRC_COMPILER_MAX_RETRIES"`
	// The folder for modules, which should outlive the node. Each node has its own, and asks
	// the others for what it lacks.
	ArtifactDir string `yaml:"artifact_dir" default:"/data/wasm-modules" env:"OPRC_ARTIFACT_DIR"`
	// Where units find modules, as http://oprc-pm:8080/api/v1/artifacts. Empty: at this node.
	ArtifactBaseURL string `yaml:"artifact_base_url" default:"" must:"public" env:"OPRC_ARTIFACT_BASE_URL"`
}
