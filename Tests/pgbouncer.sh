#!/bin/bash
# Tests/pgbouncer.sh DIR PORT MODE runs a throw-away PgBouncer with that pool_mode in the foreground, in front of the server that
# `Tests/postgres.sh DIR` runs: postgresql://admin@127.0.0.1:PORT/postgres. Transactions take turns on at most two sessions.
set -euo pipefail
folder=$1/pgbouncer-$2
mkdir "$folder"
# The pooler's user may be unable to read the checkout.
cp "$(dirname "$0")/../.build/pgbouncer/pgbouncer" "$folder"
cd "$folder"
echo '"admin" ""' >users
cat >pgbouncer.ini <<END
[databases]
postgres = host=$1 port=5432
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $2
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = $3
default_pool_size = 2
server_round_robin = 1
END
user=()
if [ "$(id -u)" -eq 0 ]; then
    chown -R nobody .
    user=(setpriv --reuid nobody --regid nogroup --clear-groups --pdeathsig keep)
fi
exec "${user[@]}" ./pgbouncer pgbouncer.ini
