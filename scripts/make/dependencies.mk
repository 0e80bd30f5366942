# The Makefile includes this. It installs what the builds, the tests and the linters need.
.PHONY: packages deps packages-test packages-lint browser

PACKAGES := librdkafka-dev libsimdjson-dev libprotobuf-dev libprotoc-dev libyaml-dev libxxhash-dev libzstd-dev liblz4-dev libsystemd-dev \
    libcurl4-openssl-dev libmicrohttpd-dev libzip-dev libexpat1-dev libfreexl-dev libuchardet-dev libsqlite3-dev \
    libpq-dev libmariadb-dev libsodium-dev libssl-dev zlib1g-dev pkg-config tzdata python3
# An unpacked Swift toolchain needs these to run and to link.
PACKAGES += binutils g++ libncurses6 libsqlite3-0 libxml2 zlib1g
# Debian 13 has split these off: Swift's default linker, and older names of time zones.
PACKAGES += $(if $(shell grep -x VERSION_CODENAME=trixie /etc/os-release),binutils-gold tzdata-legacy)
MANUAL_PACKAGES := mkdocs python3-pymdownx
DEB_PACKAGES := build-essential debhelper $(MANUAL_PACKAGES)
DEB_TEST_PACKAGES := gdb debootstrap lintian systemd-container openssl python3
TEST_PACKAGES := python3-jsonschema systemd xz-utils iproute2 valgrind openssl curl python3-venv postgresql-client-15 gdb restic protobuf-compiler
# PgBouncer needs these.
TEST_PACKAGES += libc-ares2 libevent-2.1-7
# MariaDB's client, and what its server needs. libaio-dev brings libaio, whose own name differs between Debian's releases.
TEST_PACKAGES += mariadb-client-core libaio-dev liburing2 libnuma1
# Java is needed only to start a Kafka broker, and to compile a topic policy for it.
JAVA_PACKAGES := $(if $(KAFKA_HOME),$(shell command -v javac >/dev/null 2>&1 || echo default-jdk-headless))

# $(call packages,NAMES) installs those of the Debian packages that are missing.
packages = scripts/install-packages.sh $(1)
has-swift = command -v swift >/dev/null || { echo "there is no swift in PATH: unpack Swift 6.3, and add its usr/bin to PATH" >&2; exit 1; }

packages:
	@$(call packages,$(PACKAGES))
	@$(has-swift)

deps: packages
	@$(if $(PROFILE),$(profile-data))

packages-test:
	@$(call packages,$(PACKAGES) $(TEST_PACKAGES) $(JAVA_PACKAGES))
	@scripts/fetch-test-tools.sh
	@$(has-swift)

packages-lint:
	@$(call packages,shellcheck eslint mypy python3-venv)

BROWSER := .build/browser
browser:
	@$(call packages,chromium-headless-shell fonts-noto-cjk nodejs python3-venv)
	@test -x $(BROWSER)/bin/playwright || { python3 -m venv $(BROWSER) && $(BROWSER)/bin/pip install -q playwright==1.66.1 axe-playwright-python==0.1.8; }
