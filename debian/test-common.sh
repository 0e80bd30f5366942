# shellcheck shell=bash
# What the scripts in the container of `make deb-test` share. They source this file.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8
now="the beginning"
trap 'echo "FAILED: $now (line $LINENO)"; journalctl --no-pager --lines=60 --unit="rfmd*"; exit 1' ERR
ok() { echo "ok: $now"; }
not() { if "$@"; then return 1; fi; }
is() { [ "$1" = "$2" ] || { echo "'$1' is not '$2'"; return 1; }; }
within() { for _ in {1..300}; do if "$@"; then return 0; fi; sleep 0.2; done; echo "not within a minute: $*"; return 1; }
# Between the old process and the new one there is none.
isnew() { local pid; pid="$(systemctl show --property=MainPID --value "$1")"; [ "$pid" != 0 ] && [ "$pid" != "$2" ]; }
logged() { journalctl --no-pager --quiet --unit="$1" --grep="$2" > /dev/null; }
install() { apt-get install -y -q --no-install-recommends -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" > /test/apt.log 2>&1 || { cat /test/apt.log; return 1; }; }
