"""What `rfmd serve` does by itself in time. The scenarios skip the time in which it only waits."""

import pathlib

from ledger import now
from served_shop import Shop, expect, expect_words

ID, EMAIL = "person-7f3a9c51e2", "erika.mustermann@example.org"


def test_an_overdue_backup_is_made_after_the_start(shop: Shop) -> None:
    backups = shop.folder / "backups"
    shop.use_clock()
    shop.start(backup={"folder": str(backups)})
    shop.check()
    shop.fast_forward("the backup", lambda: "code=job_done job=backup" in shop.log)
    (backup,) = backups.glob("*.rfmbackup")
    shop.rfmd(f"backup --verify {backup}")
    expect(shop.rfmd(f"query --count --state {backup}").split()[0], str(len(shop.ledger.totals())))


def files_naming_the_person(folder: pathlib.Path) -> list[str]:
    found = []
    for path in folder.rglob("*"):
        try:
            if path.is_file() and any(word.encode() in path.read_bytes() for word in (ID, EMAIL)):
                found.append(str(path))
        except FileNotFoundError:
            pass
    return found


def erase_in_time(shop: Shop) -> None:
    expect(shop.post({"type": "erase", "event_id": "e3", "customer_id": ID, "occurred_at": now()}), 200)
    # The shop is now quiet, so no new record overwrites the old ones by chance.
    deadline = shop.clock.now() + 60

    def is_erased() -> bool:
        files = files_naming_the_person(shop.data)
        assert not files or shop.clock.now() < deadline, f"these files still name the person: {files}"
        return not files

    shop.fast_forward("the erasure", is_erased)
    shop.rfmd(f"erase --verify {ID}")
    shop.check_totals()
    shop.stop()
    expect(files_naming_the_person(shop.data), [])


def test_an_erased_person_leaves_every_file_in_time(shop: Shop) -> None:
    shop.use_clock()
    shop.start(
        erasure={"within": "1m"}, snapshots={"every": "1s"}, outputs={"profiles": True},
        attributes={"email": "contact"})
    shop.sell(10)
    person = {"customer_id": ID, "occurred_at": now()}
    expect(shop.post(person | {"type": "purchase", "event_id": "e1", "amount": "49.90"}), 200)
    expect(shop.post(person | {"type": "profile", "event_id": "e2", "attributes": {"email": EMAIL}}), 200)
    shop.sell(10)
    shop.wait_for("the person's event", lambda: (ID, "first") in shop.crm.moves())
    assert files_naming_the_person(shop.data)
    expect_words(shop.rfmd(f"erase --verify {ID}", status=1), "shop.events")

    erase_in_time(shop)


def test_erasure_reaches_the_topics_that_are_no_longer_in_use(shop: Shop) -> None:
    """The profiles are renamed and then turned off, and the person's input is removed."""
    shop.use_clock()
    old_route = shop.route | {"path": "/old", "topic": "old"}
    inputs, receive = shop.settings["inputs"], shop.settings["receive"]
    for topic in "first.profiles", "rfm.profiles":
        shop.start(
            inputs=inputs + [{"topic": "old"}], receive=receive | {"routes": [shop.route, old_route]},
            outputs={"profiles": True, "topics": {"profiles": topic}}, snapshots={"every": "1s"})
        order = {"type": "purchase", "event_id": topic, "customer_id": ID, "amount": "5", "occurred_at": now()}
        expect(shop.post(order, "/old"), 200)
        shop.wait_for("the profile", lambda topic=topic: ID in shop.rfmd(f"topic read {topic}"))
        shop.stop()
    # A shorter deadline must reach a topic that a longer one has already taken over.
    shop.start(inputs=inputs, receive=receive, outputs={}, erasure={"within": "30d"})
    shop.stop()
    shop.start(erasure={"within": "1m"})
    erase_in_time(shop)


def test_erasure_reaches_an_input_with_the_name_of_the_profiles(shop: Shop) -> None:
    shop.use_clock()
    route = shop.route | {"path": "/people", "topic": "rfm.profiles"}
    shop.start(
        inputs=shop.settings["inputs"] + [{"topic": "rfm.profiles"}], erasure={"within": "1m"},
        receive=shop.settings["receive"] | {"routes": [shop.route, route]}, snapshots={"every": "1s"})
    order = {"type": "purchase", "event_id": "e1", "customer_id": ID, "amount": "5", "occurred_at": now()}
    expect(shop.post(order, "/people"), 200)
    shop.wait_for("the person's event", lambda: (ID, "first") in shop.crm.moves())
    erase_in_time(shop)
