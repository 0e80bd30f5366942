#!/bin/bash
# build-old-release.sh VERSION COMMIT: builds .build/released/rfmd-VERSION for the upgrade tests. `make released` calls this.
set -euo pipefail
cd "$(dirname "$0")/.."
version="$1"
commit="${2:-}"
tree=.build/released/tree

if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "the upgrade test needs release $version, but this checkout lacks its commit $commit:" \
        "use a full clone ('git fetch --unshallow'), or name the other parts in PART" >&2
    exit 1
fi
rm -rf $tree
mkdir -p $tree
git archive "$commit" | tar -x -C $tree
(cd $tree && swift build --product rfmd --disable-index-store -Xswiftc -Onone -Xswiftc -Xfrontend -Xswiftc -gnone)
mv $tree/.build/debug/rfmd ".build/released/rfmd-$version"
rm -rf $tree
