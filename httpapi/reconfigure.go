package httpapi

// Reconfigure applies the settings that can change while the server runs: limits on bodies,
// connections, requests, waiters and watch streams, rates, trusted proxies, the request timeout,
// and the defaults for package requests. cfg must be valid. A lower limit applies only to new
// connections and requests.
func (s *Server) Reconfigure(cfg Config) {
	s.live.Store(&cfg)
	s.conns.Bound(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.modulePort.conns.Bound(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.watches.bound(cfg.MaxWatchers)
	s.trustProxies(cfg.TrustedProxies)
}
