#!/bin/bash
# render-manual.sh [FOLDER]: renders the manual into FOLDER. `make manual` and `make install` call this.
# Without FOLDER, it renders .build/manual if a page has changed. The cockpit of every build in this checkout serves that folder.
set -euo pipefail
cd "$(dirname "$0")/.."

# MkDocs' --quiet would also keep warnings from failing the build.
render() { /usr/bin/python3 -B -m mkdocs build --site-dir "$1" 2>&1 | sed '/^INFO/d; /^ *- .*\.md$/d'; }

rendered=.build/manual/.rendered
if [ $# -gt 0 ]; then
    render "$1"
elif [ ! -e $rendered ] || [ -n "$(find docs scripts/docgen mkdocs.yml -newer $rendered)" ]; then
    echo "rendering .build/manual/index.html"
    render .build/manual
    touch $rendered
fi
