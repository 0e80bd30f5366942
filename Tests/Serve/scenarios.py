"""scenarios.py MODULE[.NAME]...: runs the modules' `test_` functions, each with a shop of its own.

RFMD_BINARY names rfmd, RFMD_DISK_LIBRARY the compiled disk.c, and RFMD_CLOCK_LIBRARY the compiled ../Shop/clock.c.
The scenarios mostly wait, so several run at once.
"""

import concurrent.futures
import importlib
import pathlib
import sys
import tempfile
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Shop"))

from served_shop import Shop  # noqa: E402

AT_ONCE = 4


def passes(module: str, name: str) -> bool:
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="rfmd-serve-") as folder:
        shop = Shop(pathlib.Path(folder).resolve())
        try:
            getattr(importlib.import_module(module), name)(shop)
        except Exception:
            log = "\n".join([line for line in shop.log.splitlines() if "code=customers_exported" not in line][-25:])
            print(f"{name} FAILED\n{traceback.format_exc()}The end of rfmd's log:\n{log}", flush=True)
            return False
        finally:
            shop.kill()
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
