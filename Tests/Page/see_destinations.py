"""Checks the Destinations section of the Operations view."""

from running import destination, problems
from see_risks import alter, expect_text
from visit import Place, Visit, expect

MARKUP = '<img src=x onerror="alert(1)"><b>' + "x" * 200
TROUBLED = [
    destination("erp", "webhook", "failing", MARKUP, waiting=100_000, sending=2, done=8_412, lost=31),
    destination("sales", "feishu", done=90, refused=4, in_doubt=7),
    destination("crm", "braze", "misconfigured", "HTTP 401"),
    destination("old", "slack", "gone", "HTTP 410"),
    destination("mail", "klaviyo", "throttled", "HTTP 429"),
    destination("cdp", "segment", "stalled", "Kafka cannot be read"),
]
IN_TROUBLE = {"delivery": {"problem": None, "destinations": TROUBLED}, "problems": problems("destination_paused") * 4}


def own_destinations_in_trouble(place: Place) -> None:
    """Each destination has its counts and its remedy, and a receiver's words stay text."""
    for language, width, title in (("en-US", 1280, "4 destinations are not"), ("zh-CN", 390, "有 4 个投递目标")):
        with Visit(place, language, width=width) as visit:
            alter(visit, "operations", lambda answer: answer.update(IN_TROUBLE))
            visit.open("operations", ".destination")
            expect_text(visit, "main h1", title)
            expect_text(visit, ".destination", "erp", "webhook", MARKUP)
            expect(visit.page.locator(".destination img").count() == 0, "a receiver's text became markup")
            counts = visit.page.locator(".destination").first.locator("dd").all_inner_texts()
            expect(counts[:1] + counts[2:] == ["100,002", "8,412", "31"], f"the counts are {counts}")
            expect(counts[1].startswith("25"), f"the oldest message has waited {counts[1]}")
            commands = visit.page.locator(".destination .command code").all_inner_texts()
            wanted = [
                "rfmd deliver test erp",
                "rfmd deliver list sales",
                "systemctl reload rfmd-deliver",
                "rfmd deliver retry old",
                "journalctl -u rfmd-deliver -n 50",
            ]
            expect(commands == wanted, f"the commands are {commands}")
            visit.picture(f"destinations-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_destinations_that_reach_nobody_or_are_held(place: Place) -> None:
    listed = [
        destination("mail", "klaviyo", refused=55) | {"problem": "addresses_missing"},
        destination("crm", "braze", "throttled", waiting=200) | {"problem": "nothing_delivered"},
        destination("sms", "webhook", waiting=44, done=9) | {"held": 44, "held_for": "quiet_hours"},
    ]
    found = problems("nothing_delivered", "addresses_missing", "backup_copy_overdue")
    for language, width, words in (
        ("en-US", 1280, ["reaches nobody", "accepts nothing", "held"]),
        ("zh-CN", 390, ["无法送达", "不接受消息", "已暂缓"]),
    ):
        with Visit(place, language, width=width) as visit:
            changes = {"delivery": {"problem": None, "destinations": listed}, "problems": found}
            alter(visit, "operations", lambda answer, changes=changes: answer.update(changes))
            visit.open("operations", ".destination")
            states = visit.page.locator(".destination .tags > :last-child").all_inner_texts()
            expect(states == words, f"the states are {states}")
            visit.picture(f"destinations-unreached-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_destinations_that_were_removed(place: Place) -> None:
    """Messages that wait for a removed destination are a problem, with their expiry and both ways out."""
    expiry = "2031-03-04T12:00:00.000Z"
    orphan = {"name": "crm", "messages": 5, "actions": 4, "first_expires_at": expiry, "last_expires_at": expiry}
    delivery = {"problem": None, "destinations": [], "orphaned": [orphan | {"moves_to": None}]}
    found = problems("messages_orphaned")
    with Visit(place) as visit:
        alter(visit, "operations", lambda answer: answer.update(delivery=delivery, problems=found))
        visit.open("operations", ".destination")
        expect_text(visit, "main h1", "5 messages are waiting for a destination")
        expect_text(visit, ".destination", "crm", "not configured", "First expiry", "2031")
        commands = visit.page.locator(".destination .command code").all_inner_texts()
        wanted = ["rfmd deliver move crm NEW_NAME", "rfmd deliver discard crm --orphaned"]
        expect(commands == wanted, f"the commands are {commands}")
        visit.fits()
        visit.quiet()


def own_destinations_without_a_sender(place: Place) -> None:
    """The view says that the sender is not running, and has no such section if no destination is configured."""
    with Visit(place) as visit:
        silent = {"problem": "connection refused", "destinations": []}
        alter(visit, "operations", lambda answer: answer.update(delivery=silent))
        visit.open("operations")
        expect_text(visit, "main h1", "The sender is not running")
        expect_text(visit, "main", "Destinations", "connection refused", "systemctl status rfmd-deliver")
        visit.quiet()
    with Visit(place, state="bare") as visit:
        expect("Destinations" not in visit.open("operations").text(), "the section appears without destinations")
