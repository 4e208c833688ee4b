package kube

import (
	"context"
	"encoding/base64"
	"errors"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

var (
	secrets    = resource{Version: "v1", Resource: "secrets"}
	configMaps = resource{Version: "v1", Resource: "configmaps"}
)

// Files are the entries of a Secret or, if IsConfigMap is set, of a ConfigMap.
type Files struct {
	Name        string
	IsConfigMap bool
	Data        map[string]string

	// saved is the content last seen in Kubernetes, and version is its resource version. version is
	// "" if the object does not exist.
	saved   map[string]string
	version string
}

func (f *Files) resource() (resource, string) {
	if f.IsConfigMap {
		return configMaps, "ConfigMap"
	}
	return secrets, "Secret"
}

// LoadFiles reads the files. If they do not exist, Data is empty.
func (n *Namespace) LoadFiles(ctx context.Context, f *Files) error {
	kind, _ := f.resource()
	f.Data, f.saved, f.version = map[string]string{}, nil, ""
	object, err := get[struct {
		Metadata metadata          `json:"metadata"`
		Data     map[string]string `json:"data"`
	}](ctx, n, kind, f.Name)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	for name, text := range object.Data {
		if !f.IsConfigMap {
			plain, err := base64.StdEncoding.DecodeString(text)
			if err != nil {
				return invalid("Secret %s has a %s that is not valid base64", f.Name, name)
			}
			text = string(plain)
		}
		f.Data[name] = text
	}
	f.saved, f.version = maps.Clone(f.Data), object.Metadata.ResourceVersion
	return nil
}

// SaveFiles writes the files if they changed, and reports whether they did. It returns ErrConflict
// if another client changed them since they were read.
func (n *Namespace) SaveFiles(ctx context.Context, f *Files) (changed bool, err error) {
	if f.version != "" && maps.Equal(f.Data, f.saved) {
		return false, nil
	}
	resource, kind := f.resource()
	data := map[string]any{}
	for name, text := range f.Data {
		if !f.IsConfigMap {
			text = base64.StdEncoding.EncodeToString([]byte(text))
		}
		data[name] = text
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": kind, "metadata": map[string]any{"name": f.Name}, "data": data,
	}}
	if f.version == "" {
		_, err = n.of(resource).Create(ctx, object, metav1.CreateOptions{FieldManager: manager})
		if apierrors.IsAlreadyExists(err) {
			return false, &Error{Kind: ErrConflict, Message: "another client just created " + kind + " " + f.Name, Err: err}
		}
		return true, n.failed("create", resource, err)
	}
	object.SetResourceVersion(f.version)
	body, err := object.MarshalJSON()
	if err != nil {
		return false, invalid("%s %s cannot be encoded: %v", kind, f.Name, err)
	}
	_, err = n.of(resource).Patch(ctx, f.Name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: manager})
	return true, n.failed("patch", resource, err)
}
