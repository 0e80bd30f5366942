#!/bin/bash
# What the package does on a fresh Debian without Swift, which is booted in a container: `make deb-test`.
# test-build.sh builds the package, unless PACKAGE names one.
# The release is this machine's, unless SUITE names the one on which PACKAGE was built, such as trixie.
# test-serve.sh says what is checked without a broker, and test-inside.sh what is checked with one, if KAFKA_HOME is set.
# Packages come from where this machine's apt has them from. The container shares this machine's network, so it reaches
# the broker that this script starts from KAFKA_HOME on loopback.
set -euo pipefail
cd "$(dirname "$0")/.."
[ "$(id -u)" -eq 0 ] || { echo "a container needs root: sudo env PATH=\"\$PATH\" make deb-test KAFKA_HOME=…" >&2; exit 1; }
package="${PACKAGE:-.build/deb-small/rfmd.deb}"
if [ -z "${PACKAGE:-}" ]; then debian/test-build.sh; fi
[ -f "$package" ] || { echo "there is no package $package" >&2; exit 1; }

lintian --allow-root --fail-on error,warning "$package"
echo "ok: lintian has neither error nor warning"

work="$PWD/.build/deb-test"
root="$work/root"
rm -rf "$work"
mkdir -p "$work"
codename="$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)"
suite="${SUITE:-$codename}"
mirror="$(apt-get indextargets --format "\$(SITE)" 'Created-By: Packages' "Release: $codename" 'Component: main' | head -n 1)"
[ -n "$mirror" ] || { echo "apt has no Debian $codename here: add it to its sources" >&2; exit 1; }
echo "making a Debian $suite in $root"
debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,man-db "$suite" "$root" "$mirror" > "$work/debootstrap.log" ||
    { tail -n 20 "$work/debootstrap.log" >&2; exit 1; }

mkdir "$root/test"
cp "$package" "$root/test/rfmd.deb"
for script in common serve inside; do cp "debian/test-$script.sh" "$root/test/$script.sh"; done
cp debian/test-msk.py "$root/test/msk.py"
# The next version, with another example configuration.
dpkg-deb --raw-extract "$package" "$work/next"
sed -i 's/^Version: .*/&.next/' "$work/next/DEBIAN/control"
echo "# The next version's." >> "$work/next/usr/share/rfmd/rfmd.yaml"
dpkg-deb --root-owner-group --build "$work/next" "$root/test/next.deb" > /dev/null

# shellcheck source=debian/test-broker.sh
. debian/test-broker.sh
if [ -n "${KAFKA_HOME:-}" ]; then
    start_broker "$work/broker" "$root/test"
    python3 -m venv "$work/venv"
    "$work/venv/bin/pip" download -q --disable-pip-version-check --dest "$root/test/wheels" aws-msk-iam-sasl-signer-python==1.0.2
    echo "ok: a broker that demands TLS and a password is running"
else
    echo "skipped: the separate services, which need KAFKA_HOME"
    : > "$root/test/inside.sh"
fi
free_ports > "$root/test/ports"

cat > "$root/etc/systemd/system/test.service" <<'UNIT'
[Service]
Type=oneshot
ExecStart=/bin/bash -ec 'bash /test/serve.sh; bash /test/inside.sh; echo "all is as it should be"'
ExecStopPost=/bin/systemctl --no-block poweroff
StandardOutput=file:/test/output
StandardError=file:/test/output
UNIT
mkdir -p "$root/etc/systemd/system/multi-user.target.wants"
ln -s ../test.service "$root/etc/systemd/system/multi-user.target.wants/test.service"
timeout --kill-after=10 900 systemd-nspawn --quiet --register=no --keep-unit --directory="$root" --boot < /dev/null > "$work/console.log" 2>&1 ||
    { tail -n 20 "$work/console.log" >&2; echo "the container did not end in order" >&2; }
cat "$root/test/output"
if ! tail -n 1 "$root/test/output" | grep -qx 'all is as it should be'; then
    echo "FAILED; the system that was tested is in $root" >&2
    exit 1
fi
rm -rf "$work"
