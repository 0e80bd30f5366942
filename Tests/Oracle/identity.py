"""Who is merged into whom, and who is erased (docs/identity.md and docs/erasure.md)."""
from dataclasses import dataclass
from fnmatch import fnmatchcase


@dataclass
class Erasure:
    cutoff: int
    returned_at: int | None = None


class People:
    """Keeps each merge as it was made, and follows the chain at every look-up."""

    def __init__(self, given: dict) -> None:
        self.max_ids: int = given.get("max_ids", 500)
        self.patterns: list[str] = given.get("ignore", [])
        self.merged_into: dict[str, str] = {}
        self.targets_of_merges: set[str] = set()
        self.erasures: dict[str, Erasure] = {}

    def survivor(self, name: str) -> str:
        while name in self.merged_into:
            name = self.merged_into[name]
        return name

    def ids(self, survivor: str) -> list[str]:
        return [survivor, *(name for name in self.merged_into if self.survivor(name) == survivor)]

    def is_ignored(self, name: str) -> bool:
        return any(fnmatchcase(name, pattern) for pattern in self.patterns)

    def is_erased(self, name: str, time: int) -> bool:
        """Returns whether an erasure covers a record of this time."""
        erasure = self.erasures.get(name)
        return erasure is not None and (erasure.returned_at is None or time < erasure.returned_at)

    def admits(self, name: str, time: int, is_order: bool) -> bool:
        """An order that is placed after the cutoff begins a new customer."""
        erasure = self.erasures.get(name)
        if erasure and is_order and time > erasure.cutoff:
            erasure.returned_at = min(time, erasure.returned_at or time)
        return not self.is_erased(name, time)

    def are_too_many(self, old: str, survivor: str) -> bool:
        return len(self.ids(old)) + len(self.ids(survivor)) > self.max_ids

    def reason_not_to_link(self, weaker: str, survivor: str) -> str | None:
        if self.is_ignored(weaker):
            return "placeholder"
        if self.survivor(weaker) == survivor:
            return "same person"
        if weaker in self.merged_into:
            return "shared id"
        if weaker in self.targets_of_merges:
            return "target of a merge"
        return "too many ids" if self.are_too_many(weaker, survivor) else None

    def erase(self, survivor: str, cutoff: int) -> list[str]:
        """Returns the ids that were not erased already."""
        names = []
        for name in self.ids(survivor):
            self.merged_into.pop(name, None)
            self.targets_of_merges.discard(name)
            earlier = self.erasures.get(name)
            self.erasures[name] = Erasure(max(cutoff, earlier.cutoff) if earlier else cutoff)
            if earlier is None or earlier.returned_at is not None:
                names.append(name)
        return names
