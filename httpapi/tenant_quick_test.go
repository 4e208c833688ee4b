//go:build quick

package httpapi

import "testing"

// overEtcd leaves these cases to make test-all, because make test compiles no etcd server.
func overEtcd(*testing.T, func(*testing.T, *tenants)) {}
