"""Lets the tests' processes leave core files, and shows where they crashed."""

import pathlib
import re
import resource
import shutil
import subprocess

FRAMES = 40


def allow() -> None:
    """Applies to every process that this one starts."""
    _, most = resource.getrlimit(resource.RLIMIT_CORE)
    resource.setrlimit(resource.RLIMIT_CORE, (most, most))


def files(folder: pathlib.Path) -> list[pathlib.Path]:
    return sorted(folder.glob("core*"))


def describe(folder: pathlib.Path) -> str:
    """Returns the backtraces of the core files in the working directory of a job that has failed."""
    pattern = pathlib.Path("/proc/sys/kernel/core_pattern").read_text().strip()
    if not pattern.startswith("core"):
        return f"If a process has crashed, this machine has sent its core file to {pattern}\n"
    return "".join(f"A process has crashed, and left {core}:\n{backtrace(core)}\n" for core in files(folder))


def backtrace(core: pathlib.Path) -> str:
    """Shows the thread that crashed. The program is the first file that the process has mapped."""
    if not shutil.which("gdb"):
        return "install gdb to see its backtrace"
    mappings = gdb("--core", str(core), "-ex", "info proc mappings")
    program = re.search(r"^\s*(?:0x\w+\s+){4}(/.*)$", mappings, re.MULTILINE)
    if not program:
        return mappings
    output = gdb(program[1], "--core", str(core), "-ex", f"backtrace {FRAMES}")
    lines = [line for line in output.splitlines() if line.startswith(("Core was", "Program terminated", "#"))]
    demangle = ["swift", "demangle", "--simplified"]
    return subprocess.run(demangle, input="\n".join(lines), stdout=subprocess.PIPE, text=True).stdout


def gdb(*arguments: str) -> str:
    command = ["gdb", "--batch", "--nx", "-iex", "set debuginfod enabled off", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace").stdout
