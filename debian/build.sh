#!/bin/bash
# Packs what $BINARY names as ./rfmd_VERSION_ARCHITECTURE.deb: `make deb` calls it. It works in a copy, so that nothing is left in the checkout.
#
# The version is that of the newest entry of CHANGELOG.md, which is the program's own, and then the time and the name of the commit: whoever builds
# again after a pull gets a package that apt takes for newer, and a report tells which sources it is about. A tag alone would not do: a clone may have none.
set -euo pipefail
cd "$(dirname "$0")/.."

changelog="$(debian/make-changelog.py)"
newest() { dpkg-parsechangelog --file - --show-field "$1" <<< "$changelog"; }
release="$(newest Version)"
version="$("$BINARY" version)"
if [[ "$version" != "rfmd $release,"* ]]; then
    echo "CHANGELOG.md begins with version $release, but $BINARY is $version" >&2
    exit 1
fi

work=.build/deb
rm -rf "$work"
mkdir -p "$work/rfmd"
cp -a Config Makefile debian docs mkdocs.yml scripts systemd "$work/rfmd"
# Docker on Windows makes every file executable, and debhelper would then run these lists instead of reading them.
chmod a-x "$work"/rfmd/debian/rfmd.{docs,examples,links}
{
    if [ -e .git ]; then
        built="$(TZ=UTC git log -1 --format=%cd --date=format-local:%Y%m%d.%H%M%S)"
        commit="$(git describe --always --exclude='*' --dirty=.changed)"
        echo "rfmd ($release+$built.$commit) $(newest Distribution); urgency=medium"
        printf '\n  * Built from commit %s.\n\n' "$commit"
        echo " -- $(newest Maintainer)  $(git log -1 --format=%cD)"
        echo
    fi
    echo "$changelog"
} > "$work/rfmd/debian/changelog"

# What `make deb` was given is for this folder, not for the copy.
unset MAKEFLAGS
# Swift is no Debian package, and `make build` has installed the others: no check for what is needed to build.
(cd "$work/rfmd" && dpkg-buildpackage --build=binary --no-check-builddeps --unsigned-changes --unsigned-buildinfo)
# `apt install ./rfmd_*.deb` is to find one.
rm -f rfmd_*.deb
mv "$work"/rfmd_*.deb .
echo "built: $(ls rfmd_*.deb), and debug symbols: $(ls "$work"/rfmd-dbgsym_*.deb)"
