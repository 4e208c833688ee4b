package config

// Agents holds the settings that are passed to the agents of sites.
type Agents struct {
	// Sites reach the API at this URL, for example https://pm.example.com:8443. If empty, oprc-pm
	// clusters join uses server.public_url, or else its own --server.
	URL string `yaml:"url" default:"" must:"public"`
	// Sites run this image of oprc-pm. If empty, oprc-pm clusters join needs --image. In
	// a directly connected cluster, the guards of new deployments run it too (docs/disks.md).
	Image string `yaml:"image" default:""`
	// Agents trust the authorities in this PEM file, in addition to the public ones. Connected agents
	// learn a change of the file within seconds. If empty, they get api-ca.crt from the folder of
	// server.tls.cert_file, where oprc-pm tls issue puts it.
	CAFile string `yaml:"ca_file" default:""`
}
