"""How the daemon runs: well, badly, or nobody knows."""

import math

from customers import NOW, instant
from rules import DAY
from shop import Answer, Shop

MINUTE = 60_000
REJECTED = {"unknown_currency": 96, "missing_field": 41, "key_mismatch": 3, "too_far_in_future": 0}


def daemon(isIll: bool) -> Answer:  # pylint: disable=invalid-name
    """What it says of itself."""
    return {
        "address": "127.0.0.1:9469",
        "is_ready": not isIll,
        "problems": ["2 of 6 shards are recovering"] if isIll else [],
        "version": "0.3.0",
        "up_seconds": 9 * DAY / 1000,
        "memory_bytes": 1_950_000_000 if isIll else 188_000_000,
        "memory_limit_bytes": 2_147_483_648,
        "lag_records": 1_204_331 if isIll else 512,
        "lag_seconds": 912.0 if isIll else 0.4,
        "records": {"accepted": 38_320_679, "duplicate": 1_204, "skipped": 88, "rejected": 171},
        "recoveries": 1,
        "snapshot_age_seconds": 131.0,
        "backup_age_seconds": 25_200.0,
    }


def destination(name: str, kind: str, state: str = "ok", reason: str | None = None, **counts: int) -> Answer:
    """Returns the status of one destination. Counts that are not given are zero."""
    states = dict.fromkeys(("skipped", "waiting", "sending", "done", "refused", "in_doubt", "discarded"), 0)
    states |= {"expired": 0, "withdrawn": 0}
    states |= {key: count for key, count in counts.items() if key != "lost"}
    return {
        "name": name,
        "kind": kind,
        "state": state,
        "reason": reason,
        "counts": {"read": sum(states.values()), **states, "lost": counts.get("lost", 0)},
        "lag": 0,
        "oldest_seconds": 1_500 if states["waiting"] else None,
        "is_full": states["waiting"] >= 100_000,
    }


def problems(*kinds: str) -> list[Answer]:
    """Returns one problem of the health for each kind."""
    return [{"kind": kind, "text": "the server's own words", "remedy": "its remedy"} for kind in kinds]


def group() -> Answer:
    """Returns what a group adds to the operations, if one machine has an old file and the sender has died."""

    def member(instance: str, service: str, state: str, rules: int, shards: range) -> Answer:
        return {
            "instance": instance, "service": service, "release": "0.8.0", "state": state, "reported_at": instant(NOW),
            "rules": rules, "runs_intake": 0 in shards, "shards": list(shards),
        }

    return {
        "problems": problems("service_absent", "rules_differ"),
        "delivery": None,
        "instances": [
            member("rfmd-1", "daemon", "ready", 2, range(3)), member("rfmd-2", "daemon", "ready", 1, range(3, 6)),
            member("rfmd-1", "cockpit", "ready", 2, range(0)), member("office", "sender", "silent", 2, range(0)),
            member("rfmd-2", "sender", "standby", 1, range(0)),
        ],
    }


def operations(shop: Shop, state: str) -> Answer:
    """All of it."""
    isIll, isAlone = state == "ill", state == "bare"  # pylint: disable=invalid-name
    minutes = [
        {
            "at": instant(NOW - ago * MINUTE),
            "records_per_second": round(1100 + 260 * math.sin(ago / 7) + (1500 if ago == 33 else 0), 1),
            "lag_seconds": 3.4 if ago == 33 else 912.0 - 14 * ago if isIll else 0.4,
        }
        for ago in range(59, -1, -1)
    ]
    shards = [
        {
            "shard": n,
            "state": "away" if isIll and n > 3 else "following",
            "reason": "the journal was deleted further than its newest snapshot" if isIll and n > 3 else None,
            "customers": len(shop.customers) // 6,
            "as_of": instant(NOW),
            "behind_seconds": 0.2,
            "lag_records": n * 17,
            "lag_seconds": 0.4,
            "snapshot_seconds": 90.0 + n,
        }
        for n in range(6)
    ]
    return {
        "version": "0.3.0",
        "started": instant(NOW - DAY),
        "behind_seconds": 0.3,
        "problem": None,
        "problems": problems("lag_high", "memory_nearly_full") if isIll else [],
        "daemon": None if isAlone else daemon(isIll),
        "daemon_problem": "http.listen is not in the configuration" if isAlone else None,
        "delivery": None if isAlone else {"problem": None, "destinations": [destination("erp", "webhook", done=8_412)]},
        "minutes": [] if isAlone else minutes,
        "rejected": [
            {"reason": reason, "last_24h": count, "last": instant(NOW - 47 * MINUTE)}
            for reason, count in ({} if isAlone else REJECTED).items()
        ],
        "shards": shards,
        "outputs": [
            {"topic": topic, "last_24h": count, "last": instant(NOW - count * 1000) if count else None}
            for topic, count in {"rfm.tier-changes": 118, "rfm.lifecycle-changes": 163, "rfm.churn-warnings": 0}.items()
        ],
    } | (group() if state == "group" else {})
