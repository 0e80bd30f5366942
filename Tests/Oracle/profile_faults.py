"""Shows that the comparison of profiles can fail: it plants faults in rfmd's records, and expects each to be found."""
import argparse
import os
import sys
import tempfile
from collections.abc import Iterator

from compare_identity import compare, run_oracle
from profile_check import differences
from random_identities import IdentityWorkload


def without_changes_of(fields: set[str], records: list[dict]) -> list[dict]:
    """Drops the records that change only these fields, as an engine would that overlooks such a change."""
    kept, latest = [], {}
    for record in records:
        old, new = latest.get(record["key"]), record["value"]
        changed = {name for name in new if new[name] != old[name]} - {"as_of"} if old and new else None
        if not (changed and changed <= fields):
            kept.append(record)
        latest[record["key"]] = new
    return kept


def faults(records: list[dict]) -> Iterator[tuple[str, list[dict], str]]:
    """Yields the name of each fault, the faulty records, and the expected problem."""
    first = records[0]
    for field in [*first["value"].keys() - {"as_of"}, "email"]:
        yield f"a wrong {field}", [{**first, "value": {**first["value"], field: "x"}}, *records[1:]], "wrong record"
    for fields in ({"tier", "lifecycle"}, {"warnings"}, {"tags"}, {"contactable"}, {"spend_total"}):
        yield f"overlooked changes of {sorted(fields)}", without_changes_of(fields, records), "no record"
    yield "no tombstones", [record for record in records if record["value"]], "no record"
    yield "a repeat", [*records, records[-1]], "without a change"
    yield "a visitor", [*records, {"key": "x", "value": {**first["value"], "customer_id": "x"}}], "wrong record"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", help="rfmd (default: RFMD_BINARY, or else the release build)")
    if binary := parser.parse_args().binary:
        os.environ["RFMD_BINARY"] = binary
    workload = IdentityWorkload(1, 400)
    oracle = run_oracle(workload)
    with tempfile.TemporaryDirectory(prefix="rfmd-oracle-") as folder:
        records = compare(workload, oracle, folder)
    missed = [name for name, faulty, problem in faults(records)
              if not any(problem in found for found in differences(oracle, faulty))]
    if missed:
        sys.exit(f"the comparison does not detect: {'; '.join(missed)}")


if __name__ == "__main__":
    main()
