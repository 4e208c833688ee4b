package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
)

// The functions in this file write keys for a legacy package manager, or in the way that it would.
// Running nodes see these keys at once; other nodes find them at startup.

// MappingKey returns the key in which a legacy package manager stores the id of a deployment's unit
// in a cluster.
func MappingKey(deployment, cluster string) string { return mappingKey(deployment, cluster) }

// CopyLegacy writes keys, given without the prefix, in the form that a legacy package manager uses.
// Existing keys are kept, and others lists those with a different value. It writes nothing to an
// etcd that our nodes have already used.
func CopyLegacy(ctx context.Context, cfg Config, documents map[string][]byte) (others []string, err error) {
	err = withClient(ctx, cfg, func(s *Store) error {
		for _, key := range slices.Sorted(maps.Keys(documents)) {
			full := s.keys.of(key)
			response, err := s.decide(ctx, clientv3.OpTxn(
				[]clientv3.Cmp{absent(s.keys.of(headKey)), absent(full)},
				[]clientv3.Op{clientv3.OpPut(full, string(documents[key]))},
				[]clientv3.Op{clientv3.OpGet(s.keys.of(headKey), clientv3.WithKeysOnly()), clientv3.OpGet(full)}))
			if err != nil {
				return fmt.Errorf("write %s: %w", full, err)
			}
			if response.Succeeded {
				continue
			}
			if len(response.Responses[0].GetResponseRange().Kvs) > 0 {
				return errors.New("oprc-pm nodes have taken this etcd over: their state is authoritative")
			}
			if kvs := response.Responses[1].GetResponseRange().Kvs; len(kvs) == 0 || !bytes.Equal(kvs[0].Value, documents[key]) {
				others = append(others, key)
			}
		}
		return nil
	})
	return others, err
}

// Claim records a deployment's unit in a cluster where the deployment has no known unit.
func Claim(ctx context.Context, cfg Config, deployment, cluster, unit string) error {
	if !storableUnit(cluster, unit) {
		return fmt.Errorf("%q in cluster %q is not a valid unit id", unit, cluster)
	}
	return withClient(ctx, cfg, func(s *Store) error {
		document, mapping := s.keys.of(storage.DeploymentPrefix+deployment), s.keys.of(mappingKey(deployment, cluster))
		response, err := s.decide(ctx, clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(document), ">", 0), absent(mapping)},
			[]clientv3.Op{clientv3.OpPut(mapping, unit)}, nil))
		if err == nil && !response.Succeeded {
			err = fmt.Errorf("deployment %q does not exist, or has a unit in cluster %s", deployment, cluster)
		}
		return err
	})
}

func absent(key string) clientv3.Cmp { return clientv3.Compare(clientv3.CreateRevision(key), "=", 0) }

func (s *Store) decide(ctx context.Context, transaction clientv3.Op) (*clientv3.TxnResponse, error) {
	request, cancel := s.attempt(ctx)
	defer cancel()
	response, err := s.client.Do(request, transaction)
	if err != nil {
		return nil, err
	}
	return response.Txn(), nil
}

// withClient connects to etcd for a single operation.
func withClient(ctx context.Context, cfg Config, do func(*Store) error) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	s := newStore(cfg, Deps{})
	err := s.dial(ctx)
	if err == nil {
		err = do(s)
	}
	return errors.Join(err, s.disconnect())
}
