#!/bin/bash
# install.sh BINARY [MANUAL]: installs rfmd. `make install` calls this with DESTDIR, PREFIX and SYSCONFDIR.
# uninstall.sh must remove every file but the configuration, as InstallTests checks.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
binary="$1"
root="$DESTDIR$PREFIX"

manual="$root/share/rfmd/manual"
if [ $# -gt 1 ]; then
    rendered="${2:?MANUAL names no folder}"
    rm -rf "$manual"
    mkdir -p "$manual"
    cp -R --no-preserve=mode "$rendered"/* "$manual"
else
    # The manual is rendered in its final place, so that root leaves no files in .build.
    scripts/render-manual.sh "$manual"
fi

install -D -m 755 "$binary" "$root/bin/rfmd"
install -D -m 644 -t "$root/share/rfmd" docs/alerts/rfmd.rules.yml docs/alerts/rfmd.json Config/rfmd.schema.json

units="$root/lib/systemd/system"
install -d "$units"
for unit in systemd/*.{service,timer}; do
    sed "s|/usr/bin/rfmd|$PREFIX/bin/rfmd|" "$unit" > "$units/${unit#systemd/}"
done
install -D -m 644 systemd/rfmd.service.d/credentials.conf "$units/rfmd.service.d/credentials.conf"
install -D -m 644 systemd/rfmd.sysusers "$root/lib/sysusers.d/rfmd.conf"

install -d "$root"/share/{man/man8,bash-completion/completions,zsh/site-functions,fish/vendor_completions.d}
"$binary" man > "$root/share/man/man8/rfmd.8"
"$binary" completion bash > "$root/share/bash-completion/completions/rfmd"
"$binary" completion zsh > "$root/share/zsh/site-functions/_rfmd"
"$binary" completion fish > "$root/share/fish/vendor_completions.d/rfmd.fish"

configuration="$DESTDIR$SYSCONFDIR/rfmd/rfmd.yaml"
if [ ! -e "$configuration" ]; then
    sed "s|schema=rfmd.schema.json|schema=$PREFIX/share/rfmd/rfmd.schema.json|" Config/rfmd.yaml |
        install -D -m 644 /dev/stdin "$configuration"
fi
