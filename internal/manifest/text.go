package manifest

import (
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// Text renders the encoded form of a document as YAML.
func Text[T any](v T, encode func(T) ([]byte, error)) (string, error) {
	members, err := encode(v)
	if err != nil {
		return "", err
	}
	text, err := model.MarshalYAML(json.RawMessage("{" + string(members) + "}"))
	return string(text), err
}

// EncodeCluster omits the cluster's manager and previous window, which the server decides.
func EncodeCluster(c model.Cluster) ([]byte, error) {
	c.ManagedBy, c.PreviousWindow = "", ""
	return model.EncodeCluster(c)
}
