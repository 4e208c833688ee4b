package config

import "time"

// Server configures the HTTP API. A file may set host and port instead of http_addr.
type Server struct {
	// The API listens on this HOST:PORT; port 0 lets the system choose. You can set `host` and
	// `port` (SERVER_HOST, SERVER_PORT) instead. If SERVER_HOST is not an address of this machine,
	// the API listens on all addresses.
	HTTPAddr string `yaml:"http_addr" default:"0.0.0.0:8080" must:"address" env:"OPRC_HTTP_ADDR" flag:"http-addr" usage:"HOST:PORT of the API" protects:"true"`
	// The API listens for HTTPS on this address, in addition to http_addr, so that clients can
	// switch one by one. If empty, HTTPS is off.
	HTTPSAddr string `yaml:"https_addr" default:"" must:"optional" env:"OPRC_HTTPS_ADDR" flag:"https-addr" usage:"HOST:PORT of the API over TLS" protects:"true"`
	// These are the certificates that https_addr presents and accepts.
	TLS ServerTLS `yaml:"tls"`
	// This is the folder that `oprc-pm tls issue node` wrote for this node. It changes the defaults
	// to those of a secured node: the certificates and gossip keys in the folder, https_addr
	// 0.0.0.0:8443, cluster.security require, auth.mode enforce, and http_addr 127.0.0.1:8080. Over
	// etcd, http_addr keeps its default, because the nodes call each other there.
	TLSDir string `yaml:"tls_dir" default:"" env:"OPRC_TLS_DIR" flag:"tls-dir" usage:"DIR that tls issue node wrote: encrypt all traffic, and require credentials" protects:"true"`
	// If true, the defaults of auth.mode and cluster.security are off, so anybody who reaches the
	// node may do everything. It cannot be combined with tls_dir.
	Insecure bool `yaml:"insecure" default:"false" env:"OPRC_INSECURE" flag:"insecure" usage:"let anybody who reaches the node do everything, and encrypt nothing"`
	// EnvHost is the value of SERVER_HOST. It need not be an address of this machine.
	EnvHost string `yaml:"-"`
	// The node uses at most this many processors at once; 0 means all that are available.
	Workers int `yaml:"workers" default:"0" must:">=0" env:"SERVER_WORKERS"`
	// A graceful shutdown takes at most this long in total.
	ShutdownTimeout time.Duration `yaml:"shutdown_timeout" default:"15s" must:">0" reread:"true"`
	// After a node is told to stop, it keeps serving requests for this long before it shuts down.
	// Meanwhile it reports that it is not ready, and closes each connection after the response. Set
	// this longer than load balancers need to notice (Kubernetes: 5s). A second SIGTERM cuts the
	// delay short.
	DrainDelay time.Duration `yaml:"drain_delay" default:"0s" must:">=0" reread:"true"`
	// This directory holds other web pages, such as the platform's own, with an index.html. They
	// are served on all paths that the API does not use, and the console moves from / to /console/.
	StaticDir string `yaml:"static_dir" default:"" env:"STATIC_DIR"`
	API       `yaml:",inline"`
}

// ListensBeyondLoopback reports whether other machines can reach one of the API's ports.
func (s *Server) ListensBeyondLoopback() bool {
	return !OnLoopback(s.HTTPAddr) || s.HTTPSAddr != "" && !OnLoopback(s.HTTPSAddr)
}

// ServerTLS holds the certificate that the API presents to clients, and the authorities that it
// trusts. The files are reread when they change.
type ServerTLS struct {
	// This PEM file holds the certificate and any intermediate certificates.
	CertFile string `yaml:"cert_file" default:""`
	// This file holds the certificate's key. If empty, the key is read from cert_file.
	KeyFile string `yaml:"key_file" default:""`
	// This file holds the authorities for client certificates. A client certificate is optional,
	// but one from another authority is refused. If empty, no client certificate is requested.
	ClientCAFile string `yaml:"client_ca_file" default:""`
}

// Rates limit the requests of each caller, identified by credentials or else by address. A burst of
// one second's worth is allowed. Further requests get 429, and the RateLimit headers show the
// remaining quota.
type Rates struct {
	// A caller may send this many reads per second; 0 means no limit.
	Reads int `yaml:"reads_per_second" default:"0" must:">=0" reread:"true" protects:"true"`
	// A caller may send this many writes per second; 0 means no limit.
	Writes int `yaml:"writes_per_second" default:"0" must:">=0" reread:"true" protects:"true"`
}

// API limits the resources that clients can use.
type API struct {
	// Larger request bodies are refused with 413.
	MaxBodyBytes int `yaml:"max_body_bytes" default:"8388608" must:">=1024" unit:"bytes" reread:"true"`
	// A request whose request line and headers together exceed this size is refused with 431.
	MaxHeaderBytes int `yaml:"max_header_bytes" default:"16384" must:">=1024" unit:"bytes"`
	// This timeout applies to reading a whole request, counted from its first byte. The upload of
	// a module may take longer, and may pause for this long.
	ReadTimeout time.Duration `yaml:"read_timeout" default:"30s" must:">0"`
	// This timeout applies to writing a response, or one part of a long list or a module.
	WriteTimeout time.Duration `yaml:"write_timeout" default:"30s" must:">0"`
	// An idle connection is closed after this long. Set it longer than the idle timeout of your
	// load balancers (60s to 10m), or they will send requests on closed connections.
	IdleTimeout time.Duration `yaml:"idle_timeout" default:"11m" must:">0"`
	// A read or a write may wait this long for the store. It then fails with 503, or with 504 if
	// the write may have been committed.
	RequestTimeout time.Duration `yaml:"request_timeout" default:"10s" must:">0" reread:"true"`
	// The node serves this many connections at once. On additional connections it serves only
	// probes and metrics, and returns 503 for everything else.
	MaxConns int `yaml:"max_conns" default:"4096" must:">=1" reread:"true"`
	// This limits the connections from one client address, in the same way as max_conns; 0 means no
	// limit. Behind a proxy that does not identify its clients (X-Forwarded-For, Forwarded), all
	// clients share one address.
	MaxConnsPerIP int `yaml:"max_conns_per_ip" default:"0" must:">=0" reread:"true" protects:"true"`
	// The node handles this many requests at once; additional ones get 503.
	MaxInFlight int `yaml:"max_in_flight" default:"2048" must:">=2" reread:"true"`
	// These rate limits apply per caller and per node.
	Rates Rates `yaml:"rates"`
	// These are the networks of trusted proxies, such as 10.0.0.0/8, separated by commas. A request
	// from such a proxy is attributed to the client in X-Forwarded-For, and may carry a token over
	// plain HTTP.
	TrustedProxies []string `yaml:"trusted_proxies" default:"" must:"network" reread:"true"`
	// The node serves this many watch streams at once; additional ones get 503.
	MaxWatchers int `yaml:"max_watchers" default:"1024" must:">=1" reread:"true"`
	// Web pages from these origins may use the API. Separate origins such as https://ui.example.com
	// with commas; * allows all and "" allows none. With reads, pages from any origin may read.
	// Pages from this service may always read and write, and pages from the browser's own machine
	// may always write.
	CORSAllowOrigin string `yaml:"cors_allow_origin" default:"" must:"origins" protects:"true"`
	// Browsers reach the API at this URL, including any path prefix that a proxy adds, for example
	// https://pm.example.com/oprc. If empty, it is derived from each request (Host,
	// X-Forwarded-Host, X-Forwarded-Prefix).
	PublicURL string `yaml:"public_url" default:"" must:"public"`
}
