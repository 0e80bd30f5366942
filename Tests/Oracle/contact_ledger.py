"""The contact ledger (docs/people/consent.md)."""
from collections import defaultdict
from dataclasses import replace

from identity import plain
from portrait import Statement, latest_explicit


class Ledger:
    """Holds refusals and the grants that lifted them. All spellings of an address share one history."""

    def __init__(self) -> None:
        self.histories: dict[str, dict[str, Statement]] = defaultdict(dict)
        self.own_histories: dict[str, dict[str, Statement]] = defaultdict(dict)

    def history(self, name: str) -> dict[str, Statement]:
        return self.histories[plain(name)]

    def own_history(self, name: str) -> dict[str, Statement]:
        """It lacks the grants of other accounts that use this address."""
        return self.own_histories[plain(name)]

    def refusals(self, name: str) -> dict[str, Statement]:
        return {consent: statement for consent, statement in self.history(name).items() if not statement.value}

    def add(self, name: str, statements: dict[str, Statement], is_own: bool = True) -> None:
        for consent, statement in statements.items():
            is_kept_for_id = is_own or not statement.value
            for history in [self.history(name)] + ([self.own_history(name)] if is_kept_for_id else []):
                if consent in history or not statement.value:
                    latest = latest_explicit([history.get(consent, statement), statement])
                    history[consent] = replace(latest, has_stand_in=False)
