# The Makefile includes this. It chooses which tests run, and holds the slow test commands (docs/development/testing.md).
.PHONY: build-tests released test-release long page screenshots shop simulate chaos fuzz soak sanitize deb-test image-test

# ONLY names targets, suites, tests or scripts.
# Package.swift compiles the test targets that RFMD_TESTS lists, or without it the quick tests.
targets = $(sort $(shell for name in $(1); do \
    { ls -d Tests/*Tests | grep -x "Tests/$$name"; grep -rlE "(func|struct|class) $$name\b" Tests/*Tests; } | cut -d / -f 2; done))

# PART chooses some of these parts. The part `build` only builds, and every other part builds what is missing.
RELEASE_PARTS := build code oracle simulator serve log kafka served-shop kafka-shop woo-shop upgrade
ALL_PARTS := $(RELEASE_PARTS) browser seeds
# Returns the chosen ones among the parts $(1). Those are all of them, unless PART or ONLY is set.
parts = $(or $(PART),$(if $(ONLY),,$(1)))
run-parts = $(if $(ONLY)$(filter-out build,$(call parts,$(1))), \
    python3 -B Tests/run.py $(OPTIMISED) --parts $(call parts,$(1)) --only $(ONLY),true)

# Refuses a slip before a build that may take half an hour. $(call refuse,WORDS,REASON) does nothing without words.
refuse = $(if $(strip $(1)),$(error $(strip $(1)): $(strip $(2)). See docs/development/testing.md))
SLOW_GOALS := $(filter test-all test-release long,$(MAKECMDGOALS))
ifneq ($(SLOW_GOALS)$(filter test,$(MAKECMDGOALS)),)
$(call refuse,$(foreach name,$(ONLY),$(if $(call targets,$(name))$(shell grep -i 'job."$(name)"' Tests/Runner/jobs.py),,$(name))), \
    no test has this name)
endif
ifeq ($(SLOW_GOALS),)
$(call refuse,$(if $(filter test,$(MAKECMDGOALS)),$(PART)),PART is for make test-all)
else
KNOWN_PARTS := $(if $(filter test-all,$(SLOW_GOALS)),$(ALL_PARTS),$(RELEASE_PARTS))
$(call refuse,$(filter-out $(KNOWN_PARTS),$(PART)),PART must be among $(KNOWN_PARTS))
$(call refuse,$(foreach name,KAFKA_HOME RFMD_TEST_DATA,$(if $($(name)),$(shell test -d '$($(name))' || echo $(name)))),there is no such folder)
# A run that has skipped the broker or the data sets by mistake must not count as passed.
ifneq ($(if $(ONLY),,$(filter-out build,$(or $(PART),all))),)
$(call refuse,$(foreach name,KAFKA_HOME RFMD_TEST_DATA,$(if $(filter undefined,$(origin $(name))),$(name))), \
    not set (an empty value skips the tests that need it))
endif
endif

build-tests: packages-test
	@export RFMD_TESTS=all; $(call optimised-build,--build-tests)

# Builds the release from which the part `upgrade` starts, once and without optimisation. Only its binary is kept.
COMMIT_OF_0.6.0 := d3f04dfe
COMMIT_OF_0.7.0 := bc0140c3
released: .build/released/rfmd-0.6.0 .build/released/rfmd-0.7.0

.build/released/rfmd-%: | packages
	scripts/build-old-release.sh $* $(COMMIT_OF_$*)

RELEASED_IF_NEEDED := $(if $(filter upgrade Upgraded%,$(call parts,$(RELEASE_PARTS)) $(ONLY)),released)

# Runs the tests against the release binary, including the limits on instructions and allocations per event.
test-release: $(RELEASED_IF_NEEDED) build build-tests
	RFMD_BINARY=.build/release/rfmd RFMD_TEST_RELEASE=1 $(call run-parts,$(RELEASE_PARTS))

# Does what `make test-release` does, but with the long form of each test, and with the tests that only it runs.
long: $(RELEASED_IF_NEEDED) build build-tests
	RFMD_BINARY=.build/release/rfmd RFMD_TEST_RELEASE=1 RFMD_TEST_LONG=1 $(call run-parts,$(RELEASE_PARTS))

# Tests the cockpit's page in a browser: every view, state, language, theme and width. URL is the sign-in link of a
# running cockpit to test instead of the stand-in. ONLY selects the tests whose names contain one of its words.
page: browser
	$(BROWSER)/bin/python Tests/Page/views.py $(if $(URL),--url '$(URL)') $(if $(PICTURES),--pictures '$(PICTURES)') $(ONLY)

# Regenerates the manual's pictures from the demo. If BINARY is given, it runs that file instead of building.
screenshots: browser $(call unless-binary,dev)
	@$(call packages,pngquant)
	$(BROWSER)/bin/python Tests/Page/screenshots.py $(BINARY_TO_RUN) docs/images

# Runs the reference shop alone, with OPTIONS such as --long. Without KAFKA_HOME, or with --serve, it runs under `rfmd serve`.
# If BINARY is given, it runs that file instead of building.
SHOP := .build/receivers/bin/python -B Tests/Shop/story.py
shop: packages-test $(if $(filter --upgrade,$(OPTIONS)),released) $(call unless-binary,dev)
	RFMD_BINARY=$(BINARY_TO_RUN) $(SHOP) $(OPTIONS)

# Runs SEEDS seeds from FIRST on all cores, or one SEED with its trace. MUTATION adds a deliberate bug (docs/development/simulation.md).
SEEDS ?= 1000
FIRST ?= 1
simulate: packages
	@{ $(call optimised-build,--product rfmd-simulate); } >&2
	@$(OPTIMISED)/rfmd-simulate $(if $(SEED),--seed $(SEED),--seeds $(SEEDS) --first $(FIRST)) $(if $(MUTATION),--mutation $(MUTATION))

# Injects random faults into real brokers and daemons for MINUTES, chosen by SEED. It needs KAFKA_HOME (docs/development/testing.md).
MINUTES ?= 5
RUN_TEST := $(OPTIMISED)/rfmdPackageTests.xctest --testing-library swift-testing --no-parallel --filter
chaos:
	@test -n "$(KAFKA_HOME)" || { echo "chaos needs a broker: set KAFKA_HOME to a Kafka distribution" >&2; exit 1; }
	$(MAKE) build build-tests
	RFMD_BINARY=$(CURDIR)/.build/release/rfmd RFMD_CHAOS_MINUTES=$(MINUTES) $(if $(SEED),RFMD_TEST_SEED=$(SEED)) \
	    $(RUN_TEST) noEventIsLostOrDuplicatedUnderRandomFaults

# Runs libFuzzer with the address sanitizer on TARGET for SECONDS. Findings go to .build/fuzz/found (docs/development/testing.md).
SECONDS ?= 60
fuzz: deps
	@scripts/fuzz.sh "$(TARGET)" $(SECONDS)

# Sends EVENTS through a broker and a daemon, and checks that its memory does not grow. It needs KAFKA_HOME (docs/development/testing.md).
EVENTS ?= 10000000
soak:
	@test -n "$(KAFKA_HOME)" || { echo "soak needs a broker: set KAFKA_HOME to a Kafka distribution" >&2; exit 1; }
	$(MAKE) build build-tests
	RFMD_BINARY=$(CURDIR)/.build/release/rfmd RFMD_SOAK_EVENTS=$(EVENTS) \
	    $(RUN_TEST) memoryDoesNotGrowAfterWarmUp

# Runs the tests that need neither a broker nor fibers under the address sanitizer. C and C++ trap on undefined behaviour.
# Leak detection is off because Foundation itself leaks; `make soak` looks for leaks (docs/development/testing.md).
UNDEFINED := -fsanitize=undefined -fsanitize-trap=undefined
sanitize: build packages-test
	ASAN_OPTIONS=detect_leaks=0 RFMD_BINARY=$(CURDIR)/.build/release/rfmd RFMD_OPTIMISED=1 RFMD_TESTS=all \
	    swift test --sanitize=address --scratch-path .build/address --no-parallel --disable-xctest --enable-swift-testing \
	    $(foreach flag,$(UNDEFINED),-Xcc $(flag) -Xcxx $(flag)) \
	    --skip 'BrokerTests|SimulatorTests|SystemdTests|DemoTests|OracleTests'

# Builds the package of HEAD in 3 GiB of memory, or takes PACKAGE. Then it installs, runs, upgrades and purges the package in
# a fresh Debian, which it boots in a container. It needs root.
# Without KAFKA_HOME, it tests only rfmd-serve.service.
deb-test:
	@$(call packages,$(DEB_TEST_PACKAGES) $(JAVA_PACKAGES))
	debian/test.sh

# Builds the image with Podman, and runs the manual's commands on it. It needs root and KAFKA_HOME (docs/development/testing.md).
image-test:
	@$(call packages,podman runc catatonit slirp4netns debootstrap docker-compose python3-yaml iproute2 openssl $(JAVA_PACKAGES))
	/usr/bin/python3 -B Tests/Image/run.py $(if $(QUICK),--quick) $(ONLY)
