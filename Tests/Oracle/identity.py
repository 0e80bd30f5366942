"""Who is merged into whom, and who is erased (docs/people/identity.md and docs/people/erasure.md)."""
import re
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import cache


@cache
def address_of(text: str) -> str | None:
    """Returns the plain spelling, or None if the text is no email address."""
    text = re.sub(r".*<(.*)>$", r"\1", text.strip()).lower().removeprefix("mailto:")
    return text if "@" in text else None


def plain(name: str) -> str:
    return address_of(name) or name


@dataclass
class Erasure:
    cutoff: int
    returned_at: int | None = None


class People:
    """Keeps each merge as it was made, and follows the chain at every look-up."""

    def __init__(self, given: dict, has_visitors: bool) -> None:
        self.has_visitors = has_visitors
        self.max_ids: int = given.get("max_ids", 500)
        self.patterns: list[str] = given.get("ignore", [])
        self.max_addresses: int = given.get("max_addresses", 3)
        self.staff: list[str] = given.get("staff", [])
        self.links_accounts: bool = given.get("link_accounts", True)
        self.accounts: set[str] = set()
        self.merged_into: dict[str, str] = {}
        self.targets_of_merges: set[str] = set()
        self.explicit_aliases: set[str] = set()
        self.erasures: dict[str, Erasure] = {}

    def survivor(self, name: str) -> str:
        while name in self.merged_into:
            name = self.merged_into[name]
        return name

    def ids(self, survivor: str) -> list[str]:
        return [survivor, *(name for name in self.merged_into if self.survivor(name) == survivor)]

    def is_ignored(self, name: str) -> bool:
        return any(fnmatchcase(name, pattern) for pattern in self.patterns)

    def is_staff(self, name: str) -> bool:
        return any(fnmatchcase(each, pattern) for each in (name, self.survivor(name)) for pattern in self.staff)

    def erasure_of(self, name: str) -> Erasure | None:
        found = [self.erasures[each] for each in (name, plain(name)) if each in self.erasures]
        return max(found, key=lambda erasure: erasure.cutoff, default=None)

    def aliases_spelled_like(self, name: str) -> list[str]:
        return [alias for alias in self.merged_into if plain(alias) == plain(name)]

    def is_erased(self, name: str, time: int) -> bool:
        """Returns whether an erasure covers a record of this time."""
        erasure = self.erasure_of(name)
        return erasure is not None and (erasure.returned_at is None or time < erasure.returned_at)

    def admits(self, name: str, time: int, is_order: bool) -> bool:
        """An order that is placed after the cutoff begins a new customer."""
        erasure = self.erasure_of(name)
        if erasure and is_order and time > erasure.cutoff:
            self.erasures[name] = Erasure(erasure.cutoff, min(time, erasure.returned_at or time))
        return not self.is_erased(name, time)

    def are_too_many(self, old: str, survivor: str, is_explicit: bool = False) -> bool:
        names = self.ids(old) + self.ids(survivor)
        if not (self.has_visitors and (is_explicit or "@" in old)):
            return len(names) > self.max_ids
        strong = [name for name in names if name in (old, survivor) or "@" in name or name in self.explicit_aliases]
        return len(strong) > self.max_ids or len(names) > 2 * self.max_ids

    def reason_not_to_link(self, weaker: str, survivor: str) -> str | None:
        if self.is_ignored(weaker):
            return "placeholder"
        if self.survivor(weaker) == survivor:
            return "same person"
        if weaker in self.merged_into:
            return "shared id"
        if weaker in self.targets_of_merges:
            return "target of a merge"
        if weaker in self.accounts and not self.links_accounts:
            return "account"
        addresses = set(map(address_of, self.ids(survivor)[1:])) - {None}
        if address_of(weaker) not in {None, *addresses} and len(addresses) >= self.max_addresses:
            return "too many addresses"
        return "too many ids" if self.are_too_many(weaker, survivor) else None

    def erase(self, survivor: str, cutoff: int) -> list[str]:
        """Returns the ids that were not erased already."""
        names = []
        for name in self.ids(survivor):
            self.merged_into.pop(name, None)
            for group in (self.targets_of_merges, self.explicit_aliases, self.accounts):
                group.discard(name)
            earlier = self.erasures.get(name)
            self.erasures[name] = Erasure(max(cutoff, earlier.cutoff) if earlier else cutoff)
            if earlier is None or earlier.returned_at is not None:
                names.append(name)
        return names
