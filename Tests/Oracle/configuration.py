"""The few settings that the oracle knows, read from JSON, and the same settings as rfmd's own file."""
import json
from dataclasses import dataclass, field

from adaptive import ADAPTIVE
from events import EXPONENTS
from holds import Hold
from portrait_rules import PortraitRule
from rules import Rule, parse_duration
from scores import MODEL_FEATURES, Scorer
from stability import Stability

# The preset `four-tier` (docs/rules/language.md).
FOUR_TIER = {
    "ladders": [
        {"name": "tier", "hold": "30d", "rungs": [
            {"name": "high_value", "when": "orders(90d) >= 5 && average_order(90d) >= 100"},
            {"name": "potential", "when": "recency < 30 || (orders_total == 0 && idle < 30d)"},
            {"name": "lost", "when": "recency >= 90 || (orders_total == 0 && idle >= 90d)"},
            {"name": "ordinary"}]},
        {"name": "lifecycle", "hold": "30d", "rungs": [
            {"name": "prospect", "rank": 4, "when": "orders_total == 0"},
            {"name": "new", "rank": 2, "when": "orders_total == 1 && recency < 30"},
            {"name": "active", "rank": 1, "when": "recency < 90"},
            {"name": "dormant", "rank": 3, "when": "recency < 180"},
            {"name": "churned", "rank": 5}]},
    ],
    "warnings": [
        {"name": "slipping", "severity": "low", "hold": "30d", "once_per_silence": True,
         "when": "activity_trend < 0.5 && recency >= 14 && recency < 90 && typical_gap >= 1d && since_order > 1.5 * typical_gap"},
        {"name": "overdue", "severity": "medium", "hold": "30d",
         "when": "orders_total >= 3 && typical_gap >= 1d && since_order > 14d && since_order > 3 * typical_gap"},
    ],
}


@dataclass
class Ladder:
    name: str
    rungs: list  # (name, Rule or None for the last)
    stability: Stability


@dataclass
class Warning:
    name: str
    severity: str
    rule: Rule
    cooldown: int
    once_per_silence: bool
    hold: Hold


@dataclass
class Configuration:
    """What the oracle computes by. `given` is the JSON it was read from."""
    given: dict
    zone: str = "UTC"
    currency: str = "CNY"
    rates: dict = field(default_factory=dict)
    add_lines: bool = False
    click_dedup: int = 0
    half_lives: tuple = (604_800_000, 2_419_200_000)
    ladders: list = field(default_factory=list)
    warnings: list = field(default_factory=list)
    windows: list = field(default_factory=list)

    @property
    def exponent(self):
        return EXPONENTS[self.currency]

    @property
    def longest_window(self):
        return max([90] + self.windows)


def configure(given):
    """Keys: zone, currency, rates, same_order, click_dedup, half_lives, ladders, warnings, preset, scores, fit,
    backfill, attributes, dimensions, actions, tags. All have defaults."""
    config = Configuration(given, zone=given.get("zone", "UTC"), currency=given.get("currency", "CNY"),
                           rates=given.get("rates", {}), add_lines=given.get("same_order") == "add")
    if "click_dedup" in given:
        config.click_dedup = parse_duration(given["click_dedup"])
    if "half_lives" in given:
        config.half_lives = tuple(sorted(parse_duration(text) for text in given["half_lives"]))
    config.visitor_keep = parse_duration(given.get("visitors", {}).get("keep", "30d"))
    rules, fitted_ladders = [], set()
    config.scorer = Scorer(given, config.exponent)

    def rule(text, margin=None):
        rules.append(PortraitRule(text, [ladder.name for ladder in config.ladders], config.scorer, margin, given))
        return rules[-1]

    def depends_on_fit(r):
        return r.reads_fit or bool(r.named_ladders & fitted_ladders)

    for ladder in merged("ladders", given):
        rungs = [(rung["name"], rule(rung["when"]) if "when" in rung else None) for rung in ladder["rungs"]]
        config.ladders.append(Ladder(ladder["name"], rungs, Stability(ladder, rungs, rule)))
        if any(r and depends_on_fit(r) for _, r in rungs):
            fitted_ladders.add(ladder["name"])
    for warning in merged("warnings", given):
        cooldown = parse_duration(warning.get("cooldown", "7d"))
        when = rule(warning["when"])
        once = warning.get("once_per_silence", False) or depends_on_fit(when)
        hold = Hold(parse_duration(warning.get("hold", "0d")))
        config.warnings.append(Warning(warning["name"], warning["severity"], when, cooldown, once, hold))
    config.tags = {tag["name"]: rule(tag["when"]) for tag in given.get("tags", [])}
    config.holds = [ladder.stability.hold for ladder in config.ladders] + [warning.hold for warning in config.warnings]
    windows = set().union(*(r.windows for r in rules))
    config.has_scores = config.scorer.is_configured or any(r.scores.difference(MODEL_FEATURES) for r in rules)
    if config.has_scores and len(windows) < 8:
        windows.add(config.scorer.window)
    config.windows = sorted(windows) or [90]
    config.statistics = {name: expression for r in rules for name, expression in r.statistics.items()}
    config.comparisons = [comparison for r in rules for comparison in r.comparisons]
    config.daily_rules = [r for r in rules if any("daily" in timed for timed, _, _ in r.comparisons)]
    return config


def merged(key, given):
    """The preset's, those of the same name replaced in their place, the others behind them."""
    found = {item["name"]: item for item in (ADAPTIVE if given.get("preset") == "adaptive" else FOUR_TIER)[key]}
    found.update((item["name"], item) for item in given.get(key, []))
    return list(found.values())


def rfmd_yaml(given):
    """The same settings as rfmd's configuration file; YAML reads JSON."""
    topic = {"topic": "events", "same_order": given.get("same_order", "ignore")}
    if "click_dedup" in given:
        topic["click_dedup"] = given["click_dedup"]
    if given.get("backfill"):
        topic = {"topic": "events", "intake": True, "backfill": {"/imported": True}}
    document = {
        "kafka": {"bootstrap": "localhost:9092"}, "inputs": [topic],
        # Made-up years may be still to come.
        "time": {"zone": given.get("zone", "UTC"), "clock": "event", "max_future": "30000d"},
        "money": {"currency": given.get("currency", "CNY"), "rates": given.get("rates", {})},
        "ladders": given.get("ladders", []), "warnings": given.get("warnings", []),
    }
    document.update({key: given[key] for key in ("preset", "scores", "attributes", "dimensions", "actions", "tags")
                     if key in given})
    if "half_lives" in given:
        document["activity"] = {"half_lives": given["half_lives"]}
    return json.dumps(document, indent=1, ensure_ascii=False)
