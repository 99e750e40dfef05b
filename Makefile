# The usual commands. `make` without a target lists them.

CARGO   := cargo
CLIPPY  := $(CARGO) clippy --workspace --all-targets
# Clippy compiles our crates for the tests, and so lints them. `cargo clippy` would check all libraries once more, which takes minutes.
LINTING := RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings $(CARGO)
SOAK    := $(CARGO) test --release --workspace --locked
# The classes of tests that need only Git, a C compiler and Rust, and those that need `make setup` and root.
PORTABLE  := planning properties simulation integration tidy cli
INSTALLED := system e2e
CLASSES   ?= $(PORTABLE)
# The oldest and the newest supported version of Kubernetes. `make test-all` uses the one in tests/control-plane/go.mod.
OLDEST  := 1.30.14
NEWEST  := 1.37.2
TESTED   = $(shell sed -n 's/^\tk8s.io\/kubernetes v//p' tests/control-plane/go.mod)
export CARGO_TERM_COLOR ?= always

.PHONY: help demo install test test-all test-installed soak e2e-nine setup check charts fix gen schemas vendor bench dist

help: ## List the commands
	@sed -nE 's/^soak-([a-z]+):.* ### /      \1\t/p; s/^([a-z-]+):.* ## /  make \1\t/p' $(MAKEFILE_LIST) | expand -t 23

demo: ## Run the demo on this machine; ARGS="--exit" ends it after the last step
	$(CARGO) build --profile demo --locked -p qonnect -p qonnect-agent
	target/demo/qonnect demo $(ARGS)

BINDIR ?= $(or $(CARGO_HOME),$(HOME)/.cargo)/bin

install: ## Build both programs, and copy them to ~/.cargo/bin; BINDIR=folder names another one
	$(CARGO) build --profile local --locked -p qonnect -p qonnect-agent
	mkdir -p "$(BINDIR)"
	install target/local/qonnect target/local/qonnect-agent "$(BINDIR)"

test: $(if $(filter $(INSTALLED),$(CLASSES)),setup) ## Run the checks and tests that need no root; CLASSES="planning tidy" selects classes
	$(CARGO) fmt --all --check
	$(LINTING) build --workspace --locked --bins --tests --bench figures
	$(call test_classes,$(CLASSES),4,--lib --bins)
	$(if $(LEFT_OUT),@echo 'Passed. Classes that were left out: $(LEFT_OUT).'; echo '$(THE_REST)')

LEFT_OUT = $(filter-out $(CLASSES),$(PORTABLE) $(INSTALLED))
THE_REST := `make test-all` runs all, with real Kubernetes, pods, partitions, sshd and a browser. It needs root on Debian.

test-all: test ## Run all tests, and install what they need; needs root on Debian
	$(MAKE) --no-print-directory test-installed

test-installed: setup ## Run only the tests that `make test` leaves out
	tests/catalog/lint.sh
	$(LINTING) build --workspace --locked --bins $(addprefix --test ,$(INSTALLED) soak)
	$(call test_classes,$(INSTALLED),3)

# Runs classes of tests, with a number of threads. Many tests wait for timers, so two cores carry more than two.
define test_classes
	RUST_TEST_THREADS=$(or $(RUST_TEST_THREADS),$(2)) $(LINTING) test --workspace --locked --no-fail-fast $(3) $(addprefix --test ,$(1))
	$(if $(filter e2e,$(1)),$(AS_INSTALLED) $(CURDIR)/tests/loopback-only.sh $(CURDIR)/target/debug/qonnect demo --exit)
endef

# The demo runs like an installed program: outside this repository, and with a proxy that reaches nothing.
AS_INSTALLED := cd "$$(mktemp -d)" && env $(foreach name,http_proxy HTTP_PROXY all_proxy ALL_PROXY,$(name)=http://127.0.0.1:1)

# The parts of `make soak` in their order. Each is a target soak-PART below, with its description after ###.
PARTS := crash fencing mutations simulation seasons faults scheduler versions mesh proxies charts guide console fuzz nine busy oldest newest sqlite

soak: ## Run the tests that take hours, with release builds; ONLY="PART..." runs only these parts:
	$(MAKE) --no-print-directory $(addprefix soak-,$(or $(ONLY),$(PARTS)))

soak-crash: ### 200,000 crashes of a lead during a write
	QONNECT_CRASH_CASES=200000 $(SOAK) --lib -- crash

soak-fencing: ### all states of the fence and of leads that lose their disks, with more faults
	QONNECT_FENCING=all $(SOAK) --lib --test properties -- fencing lost_disk

soak-mutations: ### a search for bad plans, with 4,000 mutations of planning problems and new cases for all properties
	QONNECT_BAD_CASES=4000 $(SOAK) --test planning -- no_mutation --nocapture
	for seed in $$(seq 100); do PROPTEST_RNG_SEED=$$seed $(SOAK) --test properties -- --skip fencing || exit; done

soak-simulation: ### 10,000 simulations with faults
	QONNECT_SIMULATION_SEEDS=10000 $(SOAK) --test simulation -- --skip seasons

soak-seasons: ### four simulations of 13 days with 200 clusters
	QONNECT_SIMULATION_FLEETS=4 QONNECT_SIMULATION_REGIONS=20 QONNECT_SIMULATION_CLUSTERS=10 \
		QONNECT_SIMULATION_DAYS=13 $(SOAK) --test simulation -- seasons

soak-faults: release ### hundreds of faults of leads, agents and their network
	QONNECT_KILLS=500 QONNECT_HANGS=200 QONNECT_PARTITION_ROUNDS=20 QONNECT_FAULT_RUNS=500 \
		$(SOAK) --test integration --test system -- leaders partitions faults

soak-scheduler: ### 8,000 random pods, for which the plan and the real scheduler must agree
	QONNECT_SCHEDULER_PODS=8000 $(SOAK) --test system -- scheduler

soak-versions: release ### leads and agents of older versions beside those of today, upgraded in both orders and back
	$(SOAK) --test soak -- versions

soak-mesh: release ### Bookinfo through Istio on three real clusters
	$(SOAK) --test soak -- mesh --nocapture

soak-proxies: release ### Bookinfo with encrypted calls between three real clusters
	$(SOAK) --test soak -- proxies --nocapture

soak-charts: release ### the Helm charts: their checks, and on real nodes an operator, a dead node and a restore
	tests/tidy/charts/check.sh
	tests/tidy/charts/real.sh

soak-guide: release ### the pages for new users, command by command on two real clusters
	tests/soak/guide.sh

soak-console: release ### the web page in a real browser, with pictures in target/console, and while the demo runs
	QONNECT_PICTURES=target/console $(SOAK) --test system -- console
	tests/soak/console.sh

soak-fuzz: ### a minute of random input for everything that reads bytes of others
	tests/fuzz/run.sh

soak-nine: release ### the example on nine control planes, each of which fails and recovers
	$(SOAK) --test soak -- nine

e2e-nine: soak-nine

soak-busy: release ### leads on a machine with a high load
	$(SOAK) --test soak -- busy

soak-oldest: ### the tests with Kubernetes, on the oldest supported version
	$(call contract,tests/control-plane/build.sh $(OLDEST))

soak-newest: ### the tests with Kubernetes, on the newest version
	$(call contract,tests/control-plane/build.sh $(NEWEST))

soak-sqlite: ### the tests with Kubernetes, with SQLite as storage, like K3s
	$(call contract,tests/control-plane/build.sh sqlite)

.PHONY: release $(addprefix soak-,$(PARTS))

release:
	$(CARGO) build --release --workspace --bins --locked

# Runs the tests of the agent and of the Kubernetes API, with the programs in the folder that the given command prints.
define contract
	$(CARGO) build --workspace --bins --locked
	assets=$$($(1)) && KUBEBUILDER_ASSETS=$$assets \
		$(CARGO) test --workspace --locked --no-fail-fast --test system -- \
			agent:: control_plane:: scheduler:: sim:: validation::
endef

setup: ## Install what `make test-all` needs: Debian packages, Kubernetes, images, linters, the API description of GitHub
	$(CARGO) fetch --locked
	tests/control-plane/install.sh
	tests/real-clusters/install.sh
	tests/tidy/install.sh
	tests/github/install.sh
	tests/console/install.sh

check: SHELL := bash
check: ## Run Clippy and the tests of the cores
	@TIMEFORMAT='make check took %1R s, with %1U s of processor time'; time { \
		$(CLIPPY) && \
		$(CARGO) test -p qonnect-schema -p qonnect-core -p qonnect-agent-core -p qonnect-core-tests \
			--lib --test planning -- --skip optima:: --skip bad_cases::; }

charts: ## Check the Helm charts; ARGS=--write writes their tables of values and their plain manifests
	tests/tidy/charts/check.sh $(ARGS)

fix: ## Format and correct the code with the tools
	$(CARGO) fmt --all
	$(CLIPPY) --fix --allow-dirty --allow-staged

vendor: ## Generate the file with the libraries of the web page, from the packages in tests/console/package.json
	tests/console/install.sh
	npm --prefix tests/console run vendor

gen: ## Generate the JSON Schemas from the types
	$(CARGO) run -q -p qonnect --bin qonnect -- schema --write schema/json

schemas: ## Generate the kinds and fields of Kubernetes that `qonnect validate` knows, from its Go modules
	tests/control-plane/schemas.py 1.34.4 1.35.12 $(TESTED) $(NEWEST) > target/table.txt
	mv target/table.txt schema/src/kubernetes/table.txt

bench: ## Measure speed and memory, to target/bench/figures.jsonl; ONLY=pattern selects figures
	$(CARGO) build --release --locked --workspace --bins
	ONLY='$(ONLY)' $(CARGO) bench --locked --workspace --bench figures

dist: ## Build the programs for a release, with manual pages and completions, as an archive and as a Debian package
	$(CARGO) build --profile dist --locked -p qonnect -p qonnect-agent
	reconciler/package/build.sh target
