"""Checks what the page suggests under `rfmd serve` on the embedded log."""

import json
import re

import server
from see_destinations import TROUBLED
from see_risks import alter
from visit import Place, Visit, expect

OPTIONS = " --config /var/lib/rfmd-serve/rfmd.yaml"
COMMANDS = {
    "program": "rfmd",
    "options": OPTIONS,
    "status": "systemctl status rfmd-serve",
    "log": "journalctl -u rfmd-serve -n 50",
    "reload": f"rfmd reload{OPTIONS}",
    "input": "shop.events",
}
VISITORS = (("en-US", 1280), ("zh-CN", 390))
FOREIGN = re.compile(r"kafka|broker|(?<!_)shard|\bacl|分片", re.IGNORECASE)


def under_serve(visit: Visit) -> None:
    """Makes the stand-in's session that of the packaged unit."""
    alter(visit, "session", lambda answer: answer.update(embedded=True, commands=COMMANDS))


def own_serve_empty_cockpit(place: Place) -> None:
    """A shop without customers gets commands that work as they are shown."""
    for language, width in VISITORS:
        with Visit(place, language, width=width, state="empty") as visit:
            under_serve(visit)
            visit.open("customers", ".notice pre")
            first, _, last = visit.page.locator(".notice pre").all_inner_texts()
            expect(first == f"rfmd import orders.csv --send --fit{OPTIONS}", f"it imports with {first}")
            expect(last == f"rfmd topic append shop.events{OPTIONS} < events.ndjson", f"it sends with {last}")
            visit.picture(f"serve-empty-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_serve_operations(place: Place) -> None:
    """Every command names this shop or its unit, and no text names a part of Kafka."""
    destinations = [each | {"reason": "it failed"} for each in TROUBLED]
    for language, width in VISITORS:
        with Visit(place, language, width=width, state="ill") as visit:
            under_serve(visit)
            alter(visit, "operations", lambda answer: answer["delivery"].update(destinations=destinations))
            visit.open("operations", ".destination")
            commands = visit.page.locator(".command code").all_text_contents()
            others = [command for command in commands if "rfmd-serve" not in command]
            expect(len(commands) > 8 and not others, f"these commands are for another installation: {others}")
            titles = " ".join(visit.page.locator("main :is(h1, h2, th)").all_text_contents())
            expect(not FOREIGN.search(titles), f"the titles are {titles}")
            visit.picture(f"serve-operations-{language}")
            visit.fits()
            visit.quiet()


def own_serve_catalogs(place: Place) -> None:
    """Only the table of shards, which the embedded log does not get, may name them."""
    for language in ("en", "zh-CN"):
        texts = json.loads((server.PAGE / f"{language}.json").read_text())
        found = [text for key, text in texts.items() if FOREIGN.search(str(text)) and not key.startswith("shard")]
        expect(not found, f"these texts assume Kafka: {found}")
