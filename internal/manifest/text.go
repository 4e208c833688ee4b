package manifest

import (
	"encoding/json"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// YAMLText renders the encoded form of a document as YAML.
func YAMLText[T any](v T, encode func(T) ([]byte, error)) (string, error) {
	members, err := encode(v)
	if err != nil {
		return "", err
	}
	text, err := model.MarshalYAML(json.RawMessage("{" + string(members) + "}"))
	return string(text), err
}

// DiffOf compares a stored document with the wanted one, as YAML. stored is nil if there is none.
func DiffOf[T any](names [2]string, stored []byte, wanted T, parse func([]byte) (T, error), encode func(T) ([]byte, error)) (string, error) {
	before := ""
	if stored != nil {
		present, err := parse(stored)
		if err != nil {
			return "", fmt.Errorf("read %s: %w", names[0], err)
		}
		if before, err = YAMLText(present, encode); err != nil {
			return "", err
		}
	}
	after, err := YAMLText(wanted, encode)
	return Diff(names[0], names[1], before, after), err
}

// EncodeCluster is like model.EncodeCluster, but omits ManagedBy and PreviousWindow, which the server sets and users
// don't.
func EncodeCluster(c model.Cluster) ([]byte, error) {
	c.ManagedBy, c.PreviousWindow = "", ""
	return model.EncodeCluster(c)
}
