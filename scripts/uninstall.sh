#!/bin/bash
# Removes what install.sh has installed, except the configuration. `make uninstall` calls this with DESTDIR and PREFIX.
set -euo pipefail
cd "$(dirname "$0")/.."
root="$DESTDIR$PREFIX"
units="$root/lib/systemd/system"

for unit in systemd/*.{service,timer}; do rm -f "$units/${unit#systemd/}"; done
rm -f "$root/bin/rfmd" "$units/rfmd.service.d/credentials.conf" "$root/lib/sysusers.d/rfmd.conf"
rm -f "$root"/share/{man/man8/rfmd.8,bash-completion/completions/rfmd,zsh/site-functions/_rfmd,fish/vendor_completions.d/rfmd.fish}
rm -f "$root"/share/rfmd/{rfmd.rules.yml,rfmd.json,rfmd.schema.json}
rm -rf "$root/share/rfmd/manual"
rmdir --ignore-fail-on-non-empty "$units/rfmd.service.d" "$root/share/rfmd" 2>/dev/null || true
