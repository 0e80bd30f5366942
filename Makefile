# `make help` lists the usual commands. Each target installs the Debian packages that it needs.
SHELL := /bin/bash
.DEFAULT_GOAL := run
.PHONY: help run dev test check test-all format lint manual reference build deb install uninstall

# Where `make install` puts what was built. DESTDIR is for packagers: everything goes below it.
PREFIX ?= /usr/local
SYSCONFDIR ?= /etc
# If BINARY is given, the targets that pack, install or run that file use it instead of building.
BINARY ?= .build/release/rfmd

# These files hold the compiler's flags, the Debian packages, and the targets that are needed less often.
include scripts/make/builds.mk scripts/make/dependencies.mk scripts/make/tests.mk

## Lists these commands.
help:
	@awk '/^## / { text = substr($$0, 4) } text && /^[a-z-]+:/ { sub(/:.*/, ""); printf "make %-10s %s\n", $$0, text; text = "" }' Makefile
	@printf '\ndocs/development/testing.md describes the other targets.\n'

## Shows a simulated shop in the cockpit, or your own orders with FILE=orders.csv. This is the default.
# It passes OPTIONS on, and also works if the manual cannot be rendered. FILE reaches the shell through the environment, so that
# it may contain spaces and quotes.
run: dev
	-@$(MAKE) --no-print-directory manual
ifeq ($(origin FILE),command line)
	$(DEVELOPMENT)/rfmd explore $(OPTIONS) -- "$${FILE/#\~\//$$HOME/}"
else
	$(DEVELOPMENT)/rfmd demo $(OPTIONS)
endif

## Builds .build/debug/rfmd without optimisation.
dev: packages
	@$(call debug-build,--product rfmd)

## Runs the quick tests, or the targets, suites and tests that ONLY names.
ifeq ($(ONLY),)
test: packages-test
	@$(call debug-build,--build-tests)
	env -u KAFKA_HOME -u RFMD_TEST_DATA RFMD_BINARY=$(DEVELOPMENT)/rfmd RFMD_TEST_QUICK=1 \
	    python3 -B Tests/run.py $(DEVELOPMENT) --parts code oracle simulator serve
else
test: packages-test $(if $(filter Page%,$(ONLY)),browser) $(if $(filter PageManual,$(ONLY)),manual) \
    $(if $(filter Upgraded%,$(ONLY)),released)
	@export RFMD_TESTS="$(call targets,$(ONLY))"; $(call debug-build,--build-tests)
	RFMD_BINARY=$(DEVELOPMENT)/rfmd python3 -B Tests/run.py $(DEVELOPMENT) --only $(ONLY)
endif

## Runs the linters and the quick tests. Use it before a commit.
check: lint test

## Runs all tests, which takes over an hour. It needs KAFKA_HOME and RFMD_TEST_DATA.
test-all: $(if $(filter code,$(call parts,$(ALL_PARTS))),lint) $(RELEASED_IF_NEEDED) \
    $(if $(filter browser Page%,$(call parts,$(ALL_PARTS)) $(ONLY)),browser manual) build-tests
	RFMD_BINARY=$(OPTIMISED)/rfmd $(call run-parts,$(ALL_PARTS))

## Formats the Swift code.
format:
	swift format --in-place --recursive --parallel Sources Tests Package.swift

## Lints the Swift, Python, JavaScript and shell code.
lint: packages-lint
	swift format lint --strict --recursive --parallel Sources Tests Package.swift
	.ci/lint-scripts

## Renders the manual into .build/manual, which the cockpit serves at /manual/.
manual:
	@$(call packages,$(MANUAL_PACKAGES))
	@scripts/render-manual.sh

## Regenerates the lists in docs/reference.
reference: $(call unless-binary,dev)
	@$(call packages,python3)
	python3 -B scripts/docgen/reference.py $(BINARY_TO_RUN)

## Builds .build/release/rfmd, for production and benchmarks.
build: deps
	$(RELEASE) --product rfmd

## Builds the Debian package in this folder.
deb: $(call unless-binary,build)
	@$(call packages,$(DEB_PACKAGES))
	BINARY=$(abspath $(BINARY)) debian/build.sh

INSTALL_FOLDERS = DESTDIR=$(DESTDIR) PREFIX=$(PREFIX) SYSCONFDIR=$(SYSCONFDIR)

## Installs what `make build` has built below PREFIX, and keeps an existing configuration.
# It compiles nothing, because it runs as root. If MANUAL is given, it copies that folder instead of rendering the manual.
install:
	@test -x $(BINARY) || { echo "there is no $(BINARY): run 'make build' first" >&2; exit 1; }
ifeq ($(origin MANUAL),command line)
	$(INSTALL_FOLDERS) scripts/install.sh $(BINARY) "$(MANUAL)"
else
	@$(call packages,$(MANUAL_PACKAGES))
	$(INSTALL_FOLDERS) scripts/install.sh $(BINARY)
endif

## Removes what `make install` has installed, but leaves the configuration and the state.
uninstall:
	$(INSTALL_FOLDERS) scripts/uninstall.sh
