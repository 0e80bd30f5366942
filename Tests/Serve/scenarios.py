"""scenarios.py MODULE[.NAME]...: runs the modules' `test_` functions, each with a shop of its own.

RFMD_BINARY names rfmd. The scenarios mostly wait, so several run at once.
"""

import concurrent.futures
import importlib
import pathlib
import sys
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

from served_shop import temporary_shop

AT_ONCE = 4


def passes(module: str, name: str) -> bool:
    began = time.monotonic()
    try:
        with temporary_shop() as shop:
            getattr(importlib.import_module(module), name)(shop)
    except Exception:
        print(f"{name} FAILED\n{traceback.format_exc()}", flush=True)
        return False
    print(f"{name} passed in {time.monotonic() - began:.0f} s", flush=True)
    return True


def main(*arguments: str) -> int:
    chosen = []
    for module, _, wanted in (argument.partition(".") for argument in arguments):
        names = [name for name in vars(importlib.import_module(module)) if name.startswith(wanted or "test_")]
        assert names, f"{module} has no such scenario"
        chosen += [(module, name) for name in names]
    with concurrent.futures.ProcessPoolExecutor(AT_ONCE) as pool:
        return 0 if all(list(pool.map(passes, *zip(*chosen, strict=True)))) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
