"""Runs Podman with a storage of its own, so that it never sees the machine's other containers. It pulls nothing."""

import subprocess

from processes import ROOT, TIMEOUT

# Podman records the path of its storage, so checkouts that share it through a link must name it alike.
WORK = (ROOT / ".build/image").resolve()
PODMAN = [
    "env", f"CONTAINERS_CONF={ROOT}/Tests/Image/containers.conf",
    "podman", "--root", str(WORK / "storage"), "--runroot", "/run/rfmd-image-test", "--runtime", "runc",
    "--cgroup-manager", "cgroupfs", "--events-backend", "file",
]
OPTIONS = {"run": ["--pull=never"], "build": ["--pull-never"]}


def command_line(verb: str, *arguments: object) -> list[str]:
    return [*PODMAN, verb, *OPTIONS.get(verb, []), *map(str, arguments)]


def attempt(*arguments: object, stdin: str = "") -> subprocess.CompletedProcess:
    return subprocess.run(command_line(*arguments), input=stdin, capture_output=True, text=True, timeout=TIMEOUT)


def podman(*arguments: object, stdin: str = "") -> str:
    """Returns the standard output of a command that must succeed."""
    result = attempt(*arguments, stdin=stdin)
    assert result.returncode == 0, f"{arguments} exited with {result.returncode}:\n{result.stdout}{result.stderr}"
    return result.stdout.strip()


def with_progress(*arguments: object) -> None:
    """Runs a long command without a time limit, and shows its output."""
    subprocess.run(command_line(*arguments), check=True)


def remove_containers_and_volumes() -> None:
    for pod in podman("pod", "ps", "--quiet").split():
        podman("pod", "rm", "--force", "--time", "0", pod)
    for container in podman("ps", "--all", "--quiet").split():
        podman("rm", "--force", "--ignore", "--time", "0", container)
    for volume in podman("volume", "ls", "--quiet").split():
        podman("volume", "rm", volume)
