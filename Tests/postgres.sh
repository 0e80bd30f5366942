#!/bin/bash
# Tests/postgres.sh DIR runs a throw-away PostgreSQL in the foreground, with its files in DIR, which must be an absolute path.
# It listens only on a socket in DIR: postgresql://admin@/postgres?host=DIR&port=5432. SIGINT stops it, and SIGQUIT crashes it.
# Further arguments go to the server. It uses the programs that `make packages-test` has extracted, or else the installed ones.
set -euo pipefail
# SIGQUIT must not leave a core file.
ulimit -c 0
folder=$1
extracted=$(dirname "$0")/../.build/postgresql/usr
bin=/usr/lib/postgresql/15/bin
mkdir -p "$folder"
if [ -d "$extracted" ]; then
    # The server's user may be unable to read the checkout.
    [ -d "$folder/usr" ] || cp -r "$extracted" "$folder"
    bin=$folder$bin
fi
user=()
if [ "$(id -u)" -eq 0 ]; then
    chown -R nobody "$folder"
    user=(setpriv --reuid nobody --regid nogroup --clear-groups --pdeathsig keep)
fi
cd "$folder"
export LC_ALL=C.UTF-8
[ -d data ] || "${user[@]}" "$bin/initdb" --no-sync --auth trust --username admin data >/dev/null
exec "${user[@]}" "$bin/postgres" -D data -h '' -k "$folder" -p 5432 -c jit=off "${@:2}"
