"""Starts, signals and waits for the test's own processes, and talks to them over HTTP."""

import contextlib
import ctypes
import http.client
import pathlib
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator

# No wait comes near this on an idle machine, but the other tests share the cores.
TIMEOUT = 300
PR_SET_PDEATHSIG, PRCTL = 1, ctypes.CDLL(None).prctl


def wait_for(what: str, condition: Callable[[], object]) -> None:
    end = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {TIMEOUT} s for {what}")
        time.sleep(0.2)


def free_ports(names: list[str]) -> dict[str, int]:
    return {name: reserve_port() for name in names}


def reserve_port() -> int:
    """Returns a port that no other test gets until this process ends, even while nothing listens on it.

    It lies below those that the kernel assigns, and an abstract socket with its number serves as a lock."""
    while True:
        port = random.SystemRandom().randrange(20_000, 32_000)
        with socket.socket() as probe, socket.socket(socket.AF_UNIX) as lock, contextlib.suppress(OSError):
            lock.bind(f"\0rfmd-test-port-{port}")
            probe.bind(("127.0.0.1", port))
            lock.detach()
            return port


def request(
    to: int | pathlib.Path, path: str, body: bytes | None = None, headers: dict[str, str] | None = None
) -> tuple[int, str]:
    """Asks a loopback port or a Unix socket. The status is 0 if there was no answer."""
    connection = http.client.HTTPConnection("127.0.0.1", to if isinstance(to, int) else None, timeout=TIMEOUT)
    try:
        if not isinstance(to, int):
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(TIMEOUT)
            connection.sock.connect(str(to))
        connection.request("POST" if body else "GET", path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


class Service:
    """A shell command that keeps running, logs to NAME.out, and dies with the thread that started it."""

    def __init__(self, name: str, command: str, folder: pathlib.Path, environment: dict[str, str]) -> None:
        self.name, self.command, self.folder, self.environment = name, command, folder, environment
        self.start()

    def start(self) -> None:
        with open(self.folder / f"{self.name}.out", "ab") as log:
            self.process = subprocess.Popen(
                f"exec {self.command}", shell=True, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, preexec_fn=lambda: PRCTL(PR_SET_PDEATHSIG, signal.SIGKILL))

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.process.send_signal(how)
        self.process.wait(TIMEOUT)

    def crash(self) -> None:
        """After SIGKILL, PostgreSQL's children and shared memory would remain."""
        self.stop(signal.SIGQUIT if self.name == "database" else signal.SIGKILL)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    def require_running(self) -> None:
        if self.process.poll() is not None:
            log = (self.folder / f"{self.name}.out").read_text(errors="replace")
            raise RuntimeError(f"the {self.name} exited with {self.process.returncode}:\n{log[-2_000:]}")
