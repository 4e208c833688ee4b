package storage

import "context"

// Viewer is the part of a Store that reads.
type Viewer interface {
	View(ctx context.Context, opts ReadOptions, fn func(Reader) error) (ReadInfo, error)
}

// ViewApplier is the part of a Store that most components need: they read the state, and apply commands.
type ViewApplier interface {
	Viewer
	Apply(ctx context.Context, req Request) (Result, error)
}

// WatchingStore is a ViewApplier for components that also follow the changes of the state.
type WatchingStore interface {
	ViewApplier
	Watch(ctx context.Context, opts WatchOptions) (Watcher, error)
}

// Query calls read in a view of the state, and returns its result. The result must not share memory with the view.
func Query[T any](ctx context.Context, store Viewer, opts ReadOptions, read func(Reader) (T, error)) (result T, _ error) {
	_, err := store.View(ctx, opts, func(r Reader) (err error) {
		result, err = read(r)
		return err
	})
	return result, err
}
