#!/bin/bash
# record-profile.sh BUILD LLVM_PROFDATA PROFILE: runs the instrumented rfmd of the folder BUILD on typical work, and writes the
# counts of its hot functions to PROFILE. `make profile` calls this.
set -euo pipefail
cd "$(dirname "$0")/.."
build="$1"
profdata="$2"
profile="$3"
rfmd="$build/release/rfmd"
records="$build/records.ndjson"

rm -f "$build"/*.profraw
python3 Benchmarks/profile/records.py 300000 > "$records"
export LLVM_PROFILE_FILE="$PWD/$build/%p.profraw"
"$rfmd" bench --customers 50000 --events 1000000 engine decode workers snapshot restore deadlines end-to-end orders
"$rfmd" replay --config Benchmarks/profile/rfmd.yaml "$records" > "$build/replayed.ndjson"
"$rfmd" fit --config Benchmarks/profile/adaptive.yaml --output "$build/fit.yaml" "$records"
"$rfmd" replay --config Benchmarks/profile/adaptive.yaml --fit "$build/fit.yaml" "$records" > "$build/replayed.ndjson"

"$profdata" merge --sparse --text "$build"/*.profraw -o "$build/all.proftext"
python3 Benchmarks/profile/hot.py 10000 < "$build/all.proftext" > "$build/hot.proftext"
mv "$build/hot.proftext" "$profile"
