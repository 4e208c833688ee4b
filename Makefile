# The developer's verbs; `make` alone lists them. CI runs the same ones.

BIN     := bin/oprc-pm
VERSION ?= $(shell deploy/version)
LDFLAGS := -s -w -X main.buildVersion=$(VERSION)

# The compiler is faster when it writes nothing for debuggers; the linker would drop that anyway.
# Tests that build the program inherit the flag, and so find it compiled.
export GOFLAGS := $(shell go env GOFLAGS) -gcflags=all=-dwarf=false

# Compiler and linker take a quarter less time when they collect their garbage less often.
GO := GOGC=400 go
# Runs a part of the tests: $(call go_test,quick). The script names the parts.
go_test = $(GO) test -exec '"$(CURDIR)/.ci/run-tests" $1'

# Without this, the race detector returns its records of every large object to the kernel, and
# faults them in again. And each process would sleep for a second before it exits.
export GORACE := clear_shadow_mmap_threshold=1073741824 atexit_sleep_ms=50 $(GORACE)

# Given on the command line: make test GOTESTFLAGS='-run TestX -v'. A test that is asked for runs,
# slow or not.
GOTESTFLAGS ?=
QUICK        = $(shell go list ./... | awk 'FNR == NR { if ($$1 == "*") slow[$$2]; next } \
  { name = $$0; sub("^[^/]*/[^/]*/[^/]*/", "", name); if (!(name in slow)) print }' .ci/slow-tests -)
WITH_PLAIN   = $(sort $(shell awk '/^Test/ { print "./" $$2 }' .ci/plain-tests))
FUZZTIME    ?= 30s
EXAMPLE     ?= deploy/examples/echo.yml

# Tests that wait more than they compute go first: the others run meanwhile.
FIRST := ./cluster ./storage/etcd ./cmd/oprc-pm ./cluster/datadir ./bench ./bench/suite
# This package comes last. Beside its many processes, a test in real time would get almost no processor time.
LAST := internal/dev/testproc
# Given on the command line, instead of all: make test-race PACKAGES='./crm/dispatch ./internal/edge/hub'
PACKAGES =
RACE     = -trimpath -race -p 3 -shuffle=on -timeout 90m $(GOTESTFLAGS) \
  $(or $(PACKAGES),$(FIRST) $$(go list ./... | grep -v '/$(LAST)$$') ./$(LAST))

.DEFAULT_GOAL := help

.PHONY: help
help: ## list these verbs
	@awk -F ':.*## ' '/^[a-z][a-z-]*:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## build bin/oprc-pm, a static binary
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/oprc-pm

.PHONY: run
run: build ## one node with two simulated clusters and six simulated sites, until ^C
	@$(BIN) dev --sites 6 --apply $(EXAMPLE)

.PHONY: cluster
cluster: build ## three nodes and two simulated clusters on loopback, until ^C
	@deploy/local/cluster.sh $(BIN)

# Compiled as `make build` compiles, so that what both need is compiled once. With -json each package
# is reported as soon as it has run. The tag quick leaves out the tests that need an etcd server or the
# types of Kubernetes, which take long to compile.
PLAIN = -trimpath -vet=off -p 4

.PHONY: test
test: ## the tests, without the slow ones that .ci/slow-tests names
ifeq ($(GOTESTFLAGS),)
	$(info Compiling and running the tests; a line follows for each package. The first run compiles for some minutes.)
	@CGO_ENABLED=0 $(call go_test,quick) $(PLAIN) -tags quick -json $(QUICK) | CGO_ENABLED=0 $(GO) run -trimpath ./internal/dev/citool tests
else
	@CGO_ENABLED=0 $(GO) test -exec 'env -u GOGC' $(PLAIN) $(GOTESTFLAGS) ./...
endif

.PHONY: check
check: ## format, lint and quick tests of the packages that differ from origin/main, with archtest and the tutorial
	@.ci/check

# The plain tests use the processor time that the others leave while they wait. Their output follows at the end.
.PHONY: test-all
test-all: ## every test in random order, with the race detector unless .ci/plain-tests names it; needs a C compiler
	@out=$$(mktemp); trap 'rm -f "$$out"' EXIT; \
	  CGO_ENABLED=0 $(call go_test,plain) $(PLAIN) -shuffle=on -timeout 90m $(GOTESTFLAGS) $(or $(PACKAGES),$(WITH_PLAIN)) >"$$out" 2>&1 & \
	  $(call go_test,race) $(RACE); status=$$?; \
	  wait $$! || status=$$?; cat "$$out"; exit $$status

# The search of rollouts has no goroutine of its own. With a disturbance it would take a quarter of an hour here.
.PHONY: test-race
test-race: ## every test in random order, all with the race detector; needs a C compiler
	OPRC_DISTURBANCES=0 $(call go_test,all) $(RACE)

.PHONY: specification
specification: ## check each requirement of internal/dev/testproc/specification_*_test.go, as one table: command and answer
	@table=$$(mktemp); OPRC_SPECIFICATION_TABLE="$$table" go test -count=1 -run '^TestSpecification$$' ./internal/dev/testproc >&2; \
	  result=$$?; cat "$$table"; rm "$$table"; exit $$result

# Which steps, and how: make bench BENCHFLAGS='--only put,get'
BENCHFLAGS ?=

.PHONY: bench
bench: build bench-etcd ## measure the targets for speed: 110 minutes, a table and bench/results/latest.html
	@$(BIN) bench suite --out bench/results/latest.json $(BENCHFLAGS)

.PHONY: bench-smoke
bench-smoke: build bench-etcd ## the same in two minutes, to see that it works; the figures mean nothing
	@$(BIN) bench suite --smoke $(BENCHFLAGS)

.PHONY: bench-objects
bench-objects: ## time and memory of objects import and export, with 10,000 and 100,000 objects in the simulator (Linux)
	@OPRC_TEST_FULL_SCALE=1 go test -count=1 -v -run '^TestObjectsAtScale$$' ./internal/dev/testproc

.PHONY: bench-etcd
bench-etcd: ## build bin/bench-etcd, the etcd that is measured beside it
	CGO_ENABLED=0 go build -trimpath -o bin/bench-etcd go.etcd.io/etcd/server/v3

# The image: for which processors, of which commit, and the time of everything in it.
IMAGE_FOR         ?= amd64 arm64
REVISION          ?= $(shell git rev-parse HEAD 2>/dev/null)
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
# The platform's own package manager, for its web pages; empty leaves them out.
FIELD_IMAGE       ?= ghcr.io/pawissanutt/oaas-rs/pm:latest
MAKE_IMAGE = CGO_ENABLED=0 go -C deploy/tools run -trimpath ./image -out $(CURDIR)/bin/image -version '$(VERSION)' \
	-revision '$(REVISION)' -time $(SOURCE_DATE_EPOCH) -max-bytes 24000000 $(if $(PUSH),-push '$(PUSH)')

.PHONY: image
image: image-binaries ## container image for amd64 and arm64, an archive in bin/image; PUSH=NAME sends it, too
	@$(MAKE_IMAGE) $(IMAGE_FOR:%=$(CURDIR)/bin/linux-%/oprc-pm)

.PHONY: image-field
image-field: image-binaries ## the same for the chart of the platform's own package manager
	@$(MAKE_IMAGE) -field -ui-from '$(FIELD_IMAGE)' $(IMAGE_FOR:%=$(CURDIR)/bin/linux-%/oprc-pm)

.PHONY: image-binaries
image-binaries: $(IMAGE_FOR:%=bin/linux-%/oprc-pm)

# bin/SYSTEM-PROCESSOR/oprc-pm. Nothing of the place or the moment gets into them: the same
# source gives the same bytes.
bin/%/oprc-pm: always
	@CGO_ENABLED=0 GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) \
	  $(GO) build -trimpath -buildvcs=false -ldflags '$(LDFLAGS)' -o $@ ./cmd/oprc-pm

.PHONY: always
always:

# Programs for macOS, which get an archive and nothing else.
MAC_BINARIES := bin/darwin-amd64/oprc-pm bin/darwin-arm64/oprc-pm

.PHONY: release
release: image $(MAC_BINARIES) ## everything that is given out of a git tag: archives, deb, rpm, image, chart, checksums, in bin/release
	@CGO_ENABLED=0 go -C deploy/tools run -trimpath ./release -top $(CURDIR) -out $(CURDIR)/bin/release -image $(CURDIR)/bin/image \
	  -version '$(VERSION)' -time $(SOURCE_DATE_EPOCH) $(IMAGE_FOR:%=$(CURDIR)/bin/linux-%/oprc-pm) $(MAC_BINARIES:%=$(CURDIR)/%)

.PHONY: ui
ui: ui-modules ## build the web console, httpapi/ui/index.html, from httpapi/ui/src; needs Node.js
	@CGO_ENABLED=0 go -C deploy/tools run -trimpath ./console $(CURDIR)/httpapi/ui

.PHONY: ui-check
ui-check: ui-modules ## check the types of the console's sources, and that the page is built from them
	@cd httpapi/ui && npx --no-install tsc --project .
	@CGO_ENABLED=0 go -C deploy/tools run -trimpath ./console -check $(CURDIR)/httpapi/ui

.PHONY: demo
demo: ## record the README's terminal session, docs/demo.svg, with the program and simulated clusters
	@CGO_ENABLED=0 go test -trimpath ./internal/dev/testproc -count=1 -run '^TestReadme$$' -args -demo "$(CURDIR)/docs/demo.svg"

.PHONY: ui-picture
ui-picture: ui-modules ## draw the manual's pictures of the console, in docs; needs Chromium
	@dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	  go -C deploy/tools test ./console -count=1 -run 'TestFleetPictures/readme$$|TestFrontPicture' -args -pictures "$$dir" && \
	  cp "$$dir/front-1280.png" docs/console.png && cp "$$dir/fleet-readme-cart-1280-light.png" docs/tree.png

.PHONY: ui-over
ui-over: ui-modules ## run the console's tests over HTTPS with single sign-on, and over etcd; needs Chromium
	@for setting in sign-on etcd; do go -C deploy/tools test ./console -count=1 -timeout 30m -args -over=$$setting || exit 1; done

# For how long: make ui-figures FOR=1m
FOR ?= 10m

.PHONY: ui-figures
ui-figures: ui-modules ## measure the web console with 10,000 deployments that change all the time; needs Chromium
	@go -C deploy/tools test ./console -count=1 -run TestFigures -timeout 0 -v -args -figures $(FOR)

# Installed by the lock file, again when that changes.
.PHONY: ui-modules
ui-modules: httpapi/ui/node_modules/.package-lock.json

httpapi/ui/node_modules/.package-lock.json: httpapi/ui/package-lock.json
	@cd httpapi/ui && npm ci --silent
	@touch $@

.PHONY: manifests
manifests: ## render deploy/chart into deploy/kubernetes
	@CGO_ENABLED=0 go -C deploy/tools run -trimpath ./chart $(CURDIR)

CRDS = CGO_ENABLED=0 go -C deploy/tools run -trimpath ./schemas

.PHONY: crds
crds: ## write deploy/crds, docs/fields.md, docs/rest-reference.md and the JSON Schema, from package model and openapi.yaml
	@$(CRDS) $(CURDIR)

.PHONY: crds-check
crds-check: ## check that none of them is stale, and that Kubernetes takes the CRDs
	@$(CRDS) -check $(CURDIR)

.PHONY: crds-deploy
crds-deploy: crds-check ## give the CRDs to the Kubernetes of KUBECONFIG
	@kubectl apply --server-side -f deploy/crds/templates
	@kubectl wait --for=condition=Established --timeout=60s -f deploy/crds/templates

.PHONY: monitoring
monitoring: ## write the dashboards from deploy/monitoring, and the chart's copies of them and of the alerts
	@CGO_ENABLED=0 go -C deploy/monitoring run -trimpath .

# Which program breaks machines, and more: make k8s-test IMAGE=oprc-pm:TAG K8STESTFLAGS='-faults ./node.sh'
K8STESTFLAGS ?=

.PHONY: k8s-test
k8s-test: ## install IMAGE in the Kubernetes of KUBECONFIG, and do to it what happens there
	@test -n '$(IMAGE)' || { echo 'name an image that is there: make k8s-test IMAGE=oprc-pm:TAG' >&2; exit 2; }
	@CGO_ENABLED=0 go -C deploy/tools run -trimpath ./k8stest -image '$(IMAGE)' $(K8STESTFLAGS) $(CURDIR)

# How long, which faults, and more: make faults FAULTSFLAGS='--help'
FAULTSFLAGS ?=

# How many outages, lost units, drains and changes of leader the search of a small fleet combines.
DISTURBANCES ?= 3
# How many days a chain of shops is played, and with which seeds. Each 0 draws a new one.
CHAIN_DAYS ?= 365
CHAIN_SEEDS ?= 0 0

.PHONY: faults
faults: ## search all cases of a small fleet, play years of a chain, then run control planes under random faults (Linux)
	@GOGC=400 GOMEMLIMIT=6GiB OPRC_DISTURBANCES=$(DISTURBANCES) go test -vet=off -timeout 2h -v -run '^TestAllCasesOfASmallFleet$$' ./crm/rollout
	@OPRC_TEST_FULL_SCALE=1 go test -vet=off -v -run '^TestAMonthOfReleases$$' ./crm/dispatch
	@OPRC_TEST_FULL_SCALE=1 go test -vet=off -v -run '^TestNightsDoNotCrowdOutARollback$$' ./crm/control
	@for seed in $(CHAIN_SEEDS); do \
		GOGC=800 OPRC_CHAIN_DAYS=$(CHAIN_DAYS) OPRC_CHAIN_SEED=$$seed go test -vet=off -count=1 -cpu 1 -timeout 1h -v ./internal/dev/chain || exit; \
	done
	@go run ./internal/dev/faults $(FAULTSFLAGS)

.PHONY: fuzz
fuzz: ## run every fuzz target for FUZZTIME (30s)
	go run ./internal/dev/citool fuzz -each $(FUZZTIME)

.PHONY: datadir
datadir: ## keep data as this program stores it: directories, a backup, keys in etcd; NAME=RELEASE
	@test -n '$(NAME)' || { echo 'give it a name: make datadir NAME=0.2' >&2; exit 2; }
	OPRC_MAKE_DATADIR='$(NAME)' go test -count=1 -run '^(TestMakeDataDir|TestReleasedKeys)$$' ./cluster ./storage/etcd
	@ls -l cluster/testdata/datadirs/$(NAME)-* storage/etcd/testdata/released/$(NAME).json

.PHONY: generate
generate: proto crds ## write all that follows from a new field or route: crm/crmpb, deploy/crds, the reference pages, the JSON Schema

.PHONY: proto
proto: ## generate crm/crmpb from crm/proto
	@crm/proto/generate

.PHONY: vulncheck
vulncheck: ## look for known vulnerabilities in the code that the program calls; needs the internet
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/oprc-pm

.PHONY: fmt
fmt: ## format the Go sources
	gofmt -w bench cluster cmd crm deploy fsm httpapi internal model storage
