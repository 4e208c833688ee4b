package node

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// drain keeps serving for the given delay after the stop signal, because load balancers and Kubernetes learn of the
// shutdown late and still send new connections. Meanwhile the node reports not ready, transfers leadership, and closes
// each client's connection after the response. A second stop signal, or a fatal error of the node, cuts the delay
// short.
func (s *Service) drain(delay time.Duration) {
	if delay <= 0 {
		return
	}
	again := make(chan os.Signal, 1)
	signal.Notify(again, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(again)
	timer := time.NewTimer(delay)
	defer timer.Stop()
	s.logger.Info("draining before the stop", "delay", delay)
	s.api.Drain()
	ctx, cancel := context.WithTimeout(context.Background(), s.live.Load().Server.ShutdownTimeout/4)
	defer cancel()
	handed := make(chan struct{})
	go func() {
		defer close(handed)
		if err := s.backend.handOver(ctx); err != nil {
			s.logger.Debug("leadership was not handed over", "err", err)
		}
	}()
	select {
	case <-timer.C:
	case <-again:
		s.logger.Info("second stop signal: the drain delay ends")
	case fault := <-s.faults:
		s.logger.Error("a fault ended the delay", "err", fault)
	}
	cancel()
	<-handed
}
