"""The rules as they are, and who would move if they were others."""

import collections

from customers import LADDERS, NOW, RUNGS, WARNINGS, Customer, instant
from risks import LOST, meaning
from rules import DAY, Problem, Rule
from shop import Answer, Refused, Shop


def yearly_spend(customers: list[Customer]) -> float:
    """What they spent in the last 365 days."""
    return round(sum(c.today.number("spend", 365) or 0 for c in customers), 2)


def rules(shop: Shop) -> Answer:
    """What each rung and warning means, and whom it holds."""
    sizes = {ladder: collections.Counter(c.today.rung(ladder) for c in shop.customers) for ladder in LADDERS}
    warned = collections.Counter(name for c in shop.customers for name in c.today.warnings)
    lost = [c for c in shop.customers if c.today.rung(next(iter(LADDERS))) in LOST]
    return {
        "version": "0a1b2c3d4e5f",
        "since": instant(NOW - 66 * DAY),
        "needs_fit": False,
        "history": [
            {"version": "0a1b2c3d4e5f", "at": instant(NOW - 66 * DAY), "customers": 214},
            {"version": "7e21f0a95c3d", "at": instant(NOW - 140 * DAY), "customers": 0},
        ],
        "ladders": [
            {
                "name": ladder,
                "grace": 0,
                "hold": 0,
                "margin": 1,
                "rungs": [
                    {
                        "rung": name,
                        **meaning(ladder, name),
                        "yearly_spend": yearly_spend([c for c in shop.customers if c.today.rung(ladder) == name]),
                        "expression": rule,
                        "customers": sizes[ladder][name],
                        "where": f'{ladder} == "{name}"',
                    }
                    for name, _, rule in rungs
                ],
            }
            for ladder, rungs in LADDERS.items()
        ],
        "warnings": [
            {
                "warning": name,
                "severity": severity,
                "expression": rule,
                "customers": warned[name],
                "lost_customers": sum(name in c.today.warnings for c in lost),
                "where": f'warned("{name}")',
            }
            for name, (severity, rule) in WARNINGS.items()
        ],
    }


def read(text: str, **where: str) -> Rule:
    """A changed rule; a refusal says which it is, and where in it the fault lies."""
    try:
        return Rule(text, LADDERS)
    except Problem as problem:
        members = {"detail": str(problem), "offset": problem.offset, **problem.members, **where}
        raise Refused(422, "a rule cannot be read", **members) from problem


def stands(customer: Customer, rungs: list[tuple[str, Rule | None]]) -> str:
    """The first rung whose rule holds."""
    return next(name for name, rule in rungs if not rule or rule.holds(customer.today))


def selecting(ladder: str, rung: str, draft: Answer) -> str:
    """A rule for whom this rung would hold."""
    changed = draft["ladders"][ladder]
    rules = {name: changed.get(name, rule) for name, _, rule in LADDERS[ladder]}
    above = [f"!({rules[name]})" for name in list(rules)[: list(rules).index(rung)]]
    return " && ".join(above + ([f"({rules[rung]})"] if rules[rung] else []))


def preview(shop: Shop, draft: Answer) -> Answer:
    """Who would move where, and how many events that would send."""
    moves = collections.defaultdict[tuple[str, str, str], list[str]](list)
    yaml = ["ladders:"] if draft.get("ladders") else []
    for ladder, changed in draft.get("ladders", {}).items():
        new = [(n, read(changed[n], ladder=ladder, rung=n) if n in changed else old) for n, old in RUNGS[ladder]]
        yaml += [f"  - name: {ladder}", "    rungs:"]
        yaml += [
            f'      - {{ name: {name}, when: "{rule.text}" }}' if rule else f"      - {{ name: {name} }}"
            for name, rule in new
        ]
        for customer in shop.customers:
            come, to = customer.today.rung(ladder), stands(customer, new)
            if come != to:
                moves[ladder, come, to].append(customer.name)
    raised = 0
    for name, text in draft.get("warnings", {}).items():
        rule = read(text, warning=name)
        raised += sum(rule.holds(c.today) != (name in c.today.warnings) for c in shop.customers)
        yaml += [] if "warnings:" in yaml else ["warnings:"]
        yaml.append(f'  - {{ name: {name}, severity: {WARNINGS[name][0]}, when: "{text}" }}')
    return {
        "customers": len(shop.customers),
        "moved": len({name for names in moves.values() for name in names}),
        "events": sum(map(len, moves.values())) + raised,
        "moves": [
            {
                "ladder": ladder,
                "from": come,
                "to": to,
                "customers": len(names),
                "yearly_spend": yearly_spend([shop.by_name[name] for name in names]),
                "where": f'{ladder} == "{come}" && {selecting(ladder, to, draft)}',
                "sample": names[:5],
            }
            for (ladder, come, to), names in sorted(moves.items(), key=lambda move: -len(move[1]))
        ],
        "configuration": "\n".join(yaml) + "\n",
    }
