"""A folder that can lose power and run out of space, for the processes that preload disk.c.

The model promises only what POSIX does. A sync of a file saves its contents but not its name, and a sync of a folder
saves only the names in it. Of the other changes, a power cut keeps any sectors of a file, and the earliest changes to
each folder.
"""

import mmap
import os
import pathlib
import random
import shutil
import struct
from collections.abc import Iterator

CREATED, NAMED, WRITTEN, TRUNCATED, SYNCED = range(5)
RECORD = struct.Struct("iiqq")
SECTOR = 512
UNLIMITED = -1


class Node:
    """A file or a folder: what is on the disk, and the later changes, each with its position in the trace."""

    def __init__(self, is_folder: bool) -> None:
        self.is_folder = is_folder
        self.saved: dict[str, Node] | bytearray = {} if is_folder else bytearray()
        self.changes: list[tuple[int, tuple]] = []

    def after(self, changes: list[tuple]) -> "dict[str, Node] | bytearray":
        """A change is a name with its node or None, an offset with its bytes, or a new size with None."""
        state = self.saved.copy()
        for where, what in changes:
            if self.is_folder:
                state[where] = what
            elif what is None:
                state = state[:where].ljust(where, b"\0")
            else:
                state += bytes(max(0, where - len(state)))
                state[where : where + len(what)] = what
        return {name: node for name, node in state.items() if node} if self.is_folder else state

    @property
    def current(self) -> "dict[str, Node] | bytearray":
        return self.after([change for _, change in self.changes])

    def sync(self, began_at: int) -> None:
        self.saved = self.after([change for position, change in self.changes if position < began_at])
        self.changes = [(position, change) for position, change in self.changes if position >= began_at]

    def survivors(self, share: float, chance: random.Random) -> list[tuple]:
        changes = [change for _, change in self.changes]
        if self.is_folder:
            return changes[: sum(chance.random() < share for _ in changes)]
        return [piece for change in changes for piece in sectors(*change) if chance.random() < share]


def sectors(offset: int, data: bytes | None) -> Iterator[tuple]:
    if data is None:
        yield offset, None
    while data:
        count = SECTOR - offset % SECTOR
        yield offset, data[:count]
        offset, data = offset + count, data[count:]


class Disk:
    def __init__(self, folder: pathlib.Path) -> None:
        self.path, self.control = folder / "disk", folder / "control"
        self.path.mkdir()
        self.control.mkdir()
        self.trace = self.control / "trace"
        self.trace.touch()
        with open(self.control / "controls", "w+b") as file:
            file.truncate(64)
            self.controls = mmap.mmap(file.fileno(), 0)
        self.set_space(UNLIMITED, UNLIMITED)
        self.root = Node(is_folder=True)
        self.nodes = {self.path.stat().st_ino: self.root}
        self.environment = {"RFMD_DISK": str(self.path), "RFMD_DISK_CONTROL": str(self.control)}

    def set_space(self, reported: int, writable: int) -> None:
        struct.pack_into("qq", self.controls, 0, reported, writable)

    @property
    def writable(self) -> int:
        return struct.unpack_from("q", self.controls, 8)[0]

    def ignore_syncs_of(self, name: str) -> None:
        struct.pack_into("48s", self.controls, 16, name.encode())

    def mount_as(self, kind: str) -> None:
        device = self.path.stat().st_dev
        line = f"36 25 {os.major(device)}:{os.minor(device)} / {self.path} rw shared:1 - {kind} filer:/shop rw\n"
        (self.control / "mountinfo").write_text(line)

    def catch_up(self) -> list[str]:
        """Call this whenever rfmd has ended. Returns the paths with a change that a kill has kept out of the trace."""
        trace, position = self.trace.read_bytes(), 0
        os.truncate(self.trace, 0)
        while position + RECORD.size <= len(trace):
            kind, length, inode, number = RECORD.unpack_from(trace, position)
            data = trace[position + RECORD.size : position + RECORD.size + length]
            if len(data) < length:
                break
            if kind == CREATED:
                self.nodes[inode] = Node(is_folder=bool(number))
            elif kind == SYNCED:
                self.nodes[inode].sync(began_at=number)
            elif kind == NAMED:
                self.nodes[inode].changes.append((position, (data.decode(), self.nodes.get(number))))
            else:
                self.nodes[inode].changes.append((position, (number, data if kind == WRITTEN else None)))
            position += RECORD.size + length
        traced, self.nodes = self.nodes, {}
        return list(self.compare(self.root, self.path, traced))

    def compare(self, node: Node, path: pathlib.Path, traced: dict[int, Node]) -> Iterator[str]:
        """Adds what the real folder has beyond the model as unsynced changes. All changes precede the next trace."""
        self.nodes[path.stat().st_ino] = node
        missed, current = [], node.current
        if node.is_folder:
            real = {}
            for entry in path.iterdir():
                if not entry.is_socket():
                    real[entry.name] = traced.setdefault(entry.stat().st_ino, Node(entry.is_dir()))
                    if real[entry.name].is_folder != entry.is_dir():
                        real[entry.name] = Node(entry.is_dir())
                    yield from self.compare(real[entry.name], entry, traced)
            missed = [(name, real.get(name)) for name in real | current if real.get(name) is not current.get(name)]
        # SQLite changes its shared memory without any call, and rebuilds it after a crash.
        elif (contents := path.read_bytes()) != current and not path.name.endswith("-shm"):
            missed = [(0, contents), (len(contents), None)]
        node.changes = [(-1, change) for change in [change for _, change in node.changes] + missed]
        if missed:
            yield str(path)

    def cut_power(self, share: float, chance: random.Random) -> None:
        """Rewrites the folder after `catch_up`. About this share of the unsynced changes has reached the disk."""
        shutil.rmtree(self.path)
        self.nodes = {}
        self.root = self.rebuild(self.root, self.path, share, chance)

    def rebuild(self, old: Node, path: pathlib.Path, share: float, chance: random.Random) -> Node:
        node = Node(old.is_folder)
        node.saved = old.after(old.survivors(share, chance))
        if node.is_folder:
            path.mkdir()
            node.saved = {name: self.rebuild(child, path / name, share, chance) for name, child in node.saved.items()}
        else:
            path.write_bytes(node.saved)
        self.nodes[path.stat().st_ino] = node
        return node
