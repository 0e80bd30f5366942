#!/bin/bash
# fuzz.sh TARGET SECONDS: builds the fuzzer with the address sanitizer, and runs it on one target. `make fuzz` calls this.
set -euo pipefail
cd "$(dirname "$0")/.."
target="$1"
seconds="$2"
build=.build/fuzz
fuzzer=$build/release/rfmd-fuzz

if [ -z "$target" ] || [ ! -d "Tests/Corpus/$target" ]; then
    targets=(Tests/Corpus/*)
    IFS='|'
    echo "fuzz what? TARGET=${targets[*]#Tests/Corpus/}" >&2
    exit 1
fi
swift build -c release --product rfmd-fuzz --scratch-path $build -Xswiftc -sanitize=fuzzer,address -Xswiftc -use-ld=lld \
    -Xcc -fsanitize=fuzzer-no-link,address -Xcxx -fsanitize=fuzzer-no-link,address
mkdir -p "$build/found/$target" "$build/corpus/$target"

options=("-max_total_time=$seconds" -rss_limit_mb=3000 -timeout=20 "-max_len=$($fuzzer "$target" --longest)")
$fuzzer "$target" --words > "$build/$target.words"
if [ -s "$build/$target.words" ]; then options+=("-dict=$build/$target.words"); fi
SWIFT_BACKTRACE=enable=no $fuzzer "$target" "${options[@]}" -print_final_stats=1 \
    "-artifact_prefix=$build/found/$target/" "$build/corpus/$target" "Tests/Corpus/$target"
