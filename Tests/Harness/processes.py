"""Starts, signals and waits for the test's own processes, gives them ports, and talks to them over HTTP."""

import contextlib
import fcntl
import http.client
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator, Mapping

ROOT = pathlib.Path(__file__).resolve().parents[2]
# No wait comes near this on an idle machine, but the other tests share the cores.
TIMEOUT = 300
# The kernel kills a command that starts with this when the thread that started it ends.
TIED = ["setpriv", "--pdeathsig", "KILL", "--"]


def wait_for(what: str, condition: Callable[[], object], seconds: float = TIMEOUT, every: float = 0.2) -> None:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(every)


def reserve_port() -> int:
    """Returns a loopback port that the system gives to nobody else until this process ends.

    The socket stays bound but never listens. A server that sets SO_REUSEADDR can therefore listen on the port, and
    connections are refused while none does."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port: int = holder.getsockname()[1]
        holder.detach()
        return port


@contextlib.contextmanager
def default_ports() -> Iterator[None]:
    """Lets one test at a time have a new shop choose its own ports, which are free until that shop listens."""
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def request(
    to: int | pathlib.Path, path: str, body: bytes | None = None, headers: dict[str, str] | None = None,
    method: str | None = None,
) -> tuple[int, str]:
    """Sends a request to a loopback port or a Unix socket. The status is 0 if there was no response."""
    connection = http.client.HTTPConnection("127.0.0.1", to if isinstance(to, int) else None, timeout=TIMEOUT)
    try:
        if not isinstance(to, int):
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(TIMEOUT)
            connection.sock.connect(str(to))
        connection.request(method or ("POST" if body else "GET"), path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


def keep_cores(folder: pathlib.Path) -> None:
    """Moves the core files below a folder into the working directory, where Tests/run.py looks for them."""
    for path in list(folder.rglob("core*")):
        if re.fullmatch(r"core(\.\d+)?", path.name) and path.is_file():
            shutil.move(path, f"core-{uuid.uuid4().hex}")


def open_children(parent: int) -> Iterator[int]:
    """Yields a descriptor for each child of a process. Unlike an id, it cannot come to mean another process."""
    for thread in pathlib.Path(f"/proc/{parent}/task").iterdir():
        # A thread or a child may end at any moment.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in (thread / "children").read_text().split():
                with contextlib.suppress(ProcessLookupError):
                    yield os.pidfd_open(int(child))


class Service:
    """A shell command that keeps running, logs to NAME.out, and dies with the thread that started it."""

    def __init__(self, name: str, command: str, folder: pathlib.Path, environment: Mapping[str, str]) -> None:
        self.name, self.command, self.folder, self.environment = name, command, folder, environment
        self.log_file = folder / f"{name}.out"
        self.crash_signal = signal.SIGKILL
        self.start()

    def start(self) -> None:
        with open(self.log_file, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                [*TIED, "/bin/sh", "-c", f"exec {self.command}"], cwd=self.folder, env=self.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.process.send_signal(how)
        self.process.wait(TIMEOUT)

    def crash(self) -> None:
        self.stop(self.crash_signal)

    def close(self) -> None:
        """Ends the command and its children. After a mere crash, a nightly job may still write to the folder."""
        children = list(open_children(self.process.pid)) if self.process.poll() is None else []
        self.crash()
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                signal.pidfd_send_signal(child, signal.SIGKILL)
            select.select([child], [], [], TIMEOUT)
            os.close(child)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    @property
    def log(self) -> str:
        """What the command has printed since its latest start."""
        return self.log_file.read_bytes()[self.log_start :].decode(errors="replace")

    def is_idle(self) -> bool:
        """Returns whether no thread is running, waiting for a processor, or waiting for the disk or for a child."""
        try:
            return all(
                (thread / "stat").read_text().rpartition(")")[2].split()[0] == "S"
                and not (thread / "children").read_text()
                for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir())
        except OSError:
            # A thread has just ended.
            return False

    def require_running(self) -> None:
        if self.process.poll() is not None:
            raise RuntimeError(f"the {self.name} exited with {self.process.returncode}:\n{self.log[-2_000:]}")
