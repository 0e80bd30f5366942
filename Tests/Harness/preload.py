"""Builds the C libraries that a test loads into rfmd, and sets the clock that clock.c shows it."""

import mmap
import pathlib
import subprocess
import time

from processes import ROOT


def build_library(source: str, folder: pathlib.Path) -> str:
    """Compiles a file of the repository into the folder, and returns the value for LD_PRELOAD."""
    library = str(folder / f"{pathlib.Path(source).stem}.so")
    options = ["-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-Werror"]
    subprocess.run(["clang", *options, "-o", library, str(ROOT / source)], check=True)
    return library


class Clock:
    """The time of the processes that start with `environment`. It runs at the real rate, and begins as the real one."""

    def __init__(self, folder: pathlib.Path) -> None:
        with open(folder / "clock", "w+b") as file:
            file.truncate(16)
            # These are the two members of `struct shifts`.
            self.shifts = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.environment = {"LD_PRELOAD": build_library("Tests/Harness/clock.c", folder), "SHOP_CLOCK": file.name}

    def now(self) -> float:
        return time.time() + self.shifts[0] + self.shifts[1]

    def set(self, seconds: int) -> None:
        """Sets the wall clock alone. rfmd distrusts such a jump, so it must be stopped meanwhile."""
        self.shifts[0] += seconds - int(self.now())

    def skip(self, seconds: int) -> None:
        """Moves all clocks ahead together. To a running rfmd, that much time has passed."""
        self.shifts[1] += seconds
