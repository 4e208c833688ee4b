package manifest

import (
	"encoding/json"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// BriefText renders a deployment's settings as YAML for people, without its key, package, class and targets. The result
// may be empty.
func BriefText(dep model.Deployment) (string, error) {
	members, err := model.EncodeDeployment(dep)
	if err != nil {
		return "", err
	}
	var spec map[string]any
	decoder := json.NewDecoder(strings.NewReader("{" + string(members) + "}"))
	decoder.UseNumber()
	if err := decoder.Decode(&spec); err != nil {
		return "", err
	}
	dropNulls(spec)
	for _, name := range []string{"key", "package_name", "class_key", "target_envs"} {
		delete(spec, name)
	}
	if len(dep.Functions) == 0 {
		delete(spec, "functions")
	}
	if dep.NFRRequirements == (model.NFRRequirements{}) {
		delete(spec, "nfr_requirements")
	}
	encoded, err := json.Marshal(spec)
	if err != nil || len(spec) == 0 {
		return "", err
	}
	text, err := model.MarshalYAML(json.RawMessage(encoded))
	return string(text), err
}

// dropNulls removes the members that are null from decoded JSON, at any depth.
func dropNulls(value any) {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			if dropNulls(member); member == nil {
				delete(v, name)
			}
		}
	case []any:
		for _, element := range v {
			dropNulls(element)
		}
	}
}
