"""How `rfmd serve` looks after its services: failed starts, reloads, systemd's notifications and the stop."""

import json
import os
import pty
import re
import select
import shutil
import signal
import socket
import sqlite3
import threading
from contextlib import closing

from ledger import Destination
from processes import request
from served_shop import WELCOME, Shop, expect, expect_words


def start_without(shop: Shop, service: str, reason: str) -> None:
    shop.configure()
    shop.launch()
    shop.await_log(WELCOME)
    expect_words(shop.log, f"The {service} is not running", reason)
    assert re.search(rf"\[-\]{service} .*{re.escape(reason)}", shop.await_problem(reason)), shop.readiness()
    expect(request(shop.ports["daemon"], "/livez")[0], 200)
    status = shop.rfmd("status", status=None)
    expect_words(status, reason)
    assert not re.search("cannot reach|shard|broker", status), status


def await_retry(shop: Shop) -> None:
    """A service that has failed starts again after five seconds or more."""
    shop.fast_forward("the next attempt", lambda: shop.readiness()[0] == 200)
    shop.await_ready()


def test_the_cockpit_starts_once_its_port_is_free(shop: Shop) -> None:
    shop.use_clock()
    with socket.create_server(("127.0.0.1", shop.ports["cockpit"])):
        start_without(shop, "cockpit", "Address already in use")
        shop.sell(5)
        shop.wait_for("the events", lambda: shop.crm.moves() == shop.ledger.moves())
    await_retry(shop)
    shop.check()


def test_the_daemon_starts_once_its_port_is_free(shop: Shop) -> None:
    shop.use_clock()
    # Unlike a listening socket, this one refuses the connections of `rfmd status` at once.
    with socket.socket() as squatter:
        squatter.bind(("127.0.0.1", 0))
        shop.ports["daemon"] = squatter.getsockname()[1]
        # By default, what has arrived before the daemon's first start is history, and causes no events.
        shop.configure(emit_from="earliest", http={"listen": shop.address("daemon")})
        shop.launch()
        shop.await_log("Address already in use")
        shop.sell(5)
        expect_words(shop.rfmd("status", status=1), "http.listen", "Address already in use")
        # This frees the port for rfmd, and still keeps it from other tests.
        squatter.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        await_retry(shop)
    shop.check()
    assert "Address already in use" not in shop.rfmd("status")


def test_a_recount_waits_for_a_stop_although_the_daemon_has_failed(shop: Shop) -> None:
    """Otherwise the daemon could start again in the middle of it."""
    shop.start()
    shop.check()
    shop.stop()
    with socket.create_server(("127.0.0.1", shop.ports["daemon"])):
        shop.launch()
        shop.await_log("The daemon is not running")
        expect_words(shop.rfmd("recount", status=1), f"rfmd is running on {shop.data}: stop it")


def test_the_receiver_starts_once_its_secret_is_private(shop: Shop) -> None:
    (shop.folder / "token").chmod(0o644)
    start_without(shop, "receiver", str(shop.folder / "token"))
    expect(request(shop.ports["cockpit"], "/")[0], 200)
    assert not re.search("shard|broker", request(shop.ports["cockpit"], "/readyz?verbose")[1])
    (shop.folder / "token").chmod(0o600)
    shop.rfmd("reload")
    shop.await_ready()
    shop.check()


def test_a_destination_waits_until_its_secret_exists(shop: Shop) -> None:
    (shop.folder / "key").rename(shop.folder / "elsewhere")
    shop.start()
    shop.check_totals()
    expect_words(shop.rfmd("status"), "the destination 'crm' waits for a secret", str(shop.folder / "key"))
    expect(shop.crm.bodies, set())
    (shop.folder / "elsewhere").rename(shop.folder / "key")
    shop.rfmd("reload")
    shop.check()


def test_webhooks_are_stored_while_the_daemon_refuses_its_state(shop: Shop) -> None:
    shop.start()
    shop.check()
    shop.stop()
    shop.settings["money"] = {"currency": "USD"}
    start_without(shop, "daemon", "currency")
    shop.sell(5)
    shop.configure(money={"currency": "EUR"})
    shop.rfmd("reload")
    shop.await_ready()
    shop.check()


def test_a_reload_reaches_every_service(shop: Shop) -> None:
    receive, destinations = shop.settings["receive"], shop.settings["destinations"]
    shop.start(receive=receive | {"routes": []}, destinations=[])
    expect(shop.send(), 0)
    shop.configure(receive=receive, destinations=destinations)
    shop.rfmd("reload")
    shop.await_log("code=destination_begins_topic")
    shop.check()

    second, tag = Destination(), {"name": "buyer", "when": "orders_total >= 1"}
    shop.configure(
        receive=receive | {"routes": [shop.route | {"path": "/new"}]}, tags=[tag],
        destinations=destinations + [shop.destination("second", second, start="earliest")])
    shop.service.process.send_signal(signal.SIGHUP)
    shop.wait_for("the old route to go", lambda: shop.post({}) == 404)
    order = shop.ledger.new_order()
    expect(shop.post(order.event, "/new"), 200)
    shop.ledger.acknowledged.add(order)
    shop.wait_for("the new destination", lambda: second.moves() == shop.ledger.moves())
    socket_path = shop.data / "cockpit.socket"
    shop.wait_for("the new tag", lambda: '"buyer"' in request(socket_path, f"/v1/customers/{order.customer}")[1])

    # No service applies a file that the daemon rejects.
    shop.configure(receive=receive, money={"currency": "USD"})
    expect_words(shop.rfmd("reload", status=None), "currency")
    expect(shop.post({}), 404)
    shop.configure(receive=receive | {"routes": []})
    expect_words(shop.rfmd("reload", status=None), "currency")
    # The main loop would stop the receiver before it takes the next reload, and start it again for the one after.
    starts = shop.log.count("the receiver is ready")
    expect_words(shop.rfmd("reload", status=None), "currency")
    expect(shop.post({}), 404)
    shop.configure(receive=receive | {"routes": [shop.route | {"path": "/new"}]}, money={"currency": "EUR"})
    shop.rfmd("reload")
    expect((shop.post({}), shop.log.count("the receiver is ready")), (404, starts))
    assert starts, "the log does not show when the receiver starts"

    shop.configure(receive=receive | {"routes": []})
    shop.rfmd("reload")
    shop.wait_for("the receiver to stop", lambda: shop.post({}) == 0)
    shop.await_ready()


def test_systemd_hears_of_the_whole_process(shop: Shop) -> None:
    manager, heard = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM), []
    manager.bind(str(shop.folder / "notify"))

    def listen() -> None:
        while True:
            heard.extend(manager.recv(8192).decode().splitlines())

    def status() -> str:
        return ([""] + [line for line in heard if line.startswith("STATUS=")])[-1]

    threading.Thread(target=listen, daemon=True).start()
    shop.environment |= {"NOTIFY_SOCKET": str(shop.folder / "notify"), "WATCHDOG_USEC": "30000000"}
    shop.use_clock()
    with socket.create_server(("127.0.0.1", shop.ports["sender"])):
        shop.configure()
        shop.launch()
        shop.wait_for("READY", lambda: "READY=1" in heard)
        expect(shop.send(), 200)
        shop.wait_for("the reason", lambda: re.search("the sender is not running: .*already in use", status()))
    shop.fast_forward("a good status", lambda: "not running" not in status() and "1 customer" in status())
    count = heard.count("WATCHDOG=1")
    shop.wait_for("the watchdog", lambda: heard.count("WATCHDOG=1") >= count + 2)
    # A service that fails or starts again is not the process.
    expect((heard.count("READY=1"), heard.count("STOPPING=1")), (1, 0))
    shop.stop()
    expect(heard.count("STOPPING=1"), 1)


def test_a_stop_under_traffic_is_clean(shop: Shop) -> None:
    shop.start()
    # This connection stands for a command that is still running, and keeps SQLite from tidying up by itself.
    with shop.traffic(), closing(sqlite3.connect(f"file:{shop.data}/log.db?mode=ro", uri=True)) as other:
        other.execute("SELECT * FROM partitions").fetchall()
        shop.await_acknowledgements(20)
        shop.stop()
    assert " WARN " not in shop.log and " ERROR " not in shop.log
    # The main file alone holds everything, for whoever copies only that.
    for name in "log.db-wal", "log.db-shm":
        (shop.data / name).unlink(missing_ok=True)
    shop.start()
    shop.check()


def test_commands_work_from_another_folder(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")})
    shop.sell(5)
    shop.check()
    expect(shop.post({"type": "purchase", "customer_id": "nobody"}), 200)
    shop.wait_for("the dead letter", lambda: "shop.events" in shop.rfmd("dlq list"))
    expect(shop.rfmd("query --count").split()[0], str(len(shop.ledger.totals())))
    expect_words(shop.rfmd("explain customer-00000"), "third")
    expect(json.JSONDecoder().raw_decode(shop.rfmd("deliver status --json"))[0]["destinations"][0]["name"], "crm")
    for command in "validate --connect", "backup", "cockpit token create bi", "restore --dry-run":
        shop.rfmd(command)
    files = sorted(path.name for path in (shop.data / "snapshots").iterdir())
    expect_words(shop.rfmd("recount", status=1), f"rfmd is running on {shop.data}: stop it")
    expect_words(shop.rfmd("restore --yes", status=1), "stop rfmd before a restore")
    expect(sorted(path.name for path in (shop.data / "snapshots").iterdir()), files)
    shop.check()
    shop.stop()
    expect_words(shop.rfmd("recount", status=1), "deletes all imported orders", "--keep-orders")
    shop.rfmd("recount --accept-loss")
    shop.start()
    shop.check()


def test_a_command_with_another_configuration_leaves_the_retention_alone(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")})
    shop.check()
    shop.rfmd("backup")
    before = shop.topic_settings()
    shop.configure(erasure={"within": "2d"}, inputs=[{"topic": "shop.events"}, {"topic": "till"}])
    for command in "topic append till", "restore --dry-run", "restore --yes", "validate --connect":
        shop.rfmd(command, status=None)
        expect({topic: shop.topic_settings()[topic] for topic in before}, before)


def test_a_shop_with_relative_paths_can_be_moved(shop: Shop) -> None:
    shop.start(backup={"folder": "backups"})
    shop.check()
    shop.stop()
    moved = shop.folder / "moved"
    moved.mkdir()
    shop.config = shop.config.rename(moved / "rfmd.yaml")
    shop.data = (shop.folder / "disk").rename(moved / "disk") / "data"
    shop.launch("--config moved/rfmd.yaml")
    shop.await_ready()
    shop.check()
    shop.rfmd("backup")
    expect(len(list(moved.glob("backups/*.rfmbackup"))), 1)


def test_the_status_of_a_stopped_shop_is_not_that_of_another_on_its_port(shop: Shop) -> None:
    shop.start()
    shop.stop()
    stopped = shutil.copy(shop.config, shop.folder / "stopped.yaml")
    shop.start(data="disk/other")
    expect_words(shop.shell(f"rfmd status --config {stopped}", status=1), f"rfmd is not running on {shop.data}")


def test_a_command_without_a_configuration_finds_the_shop_in_its_folder(shop: Shop) -> None:
    shop.start()
    expect_words(shop.shell(f"cd {shop.folder} && rfmd reload"), "has applied the configuration")
    shop.stop()
    expect_words(shop.shell(f"cd {shop.folder} && rfmd status", status=1), f"rfmd is not running on {shop.data}")


def test_a_recount_at_a_terminal_names_the_shop_and_asks(shop: Shop) -> None:
    shop.start()
    shop.stop()
    ours, theirs = pty.openpty()
    recount = f"recount --keep-orders <{os.ttyname(theirs)} 2>{os.ttyname(theirs)}"
    os.write(ours, b"no\n")
    assert "deleted: " not in shop.rfmd(recount, status=1)
    shown = b""
    while select.select([ours], [], [], 0.5)[0]:
        shown += os.read(ours, 4096)
    expect_words(shown.decode(), f"This is the shop in {shop.data}", str(shop.config), "nothing was changed")
    expect_words(shop.rfmd(f"{recount} --yes"), "deleted: ")
    os.close(theirs)
    os.close(ours)


def test_the_status_says_that_a_typo_keeps_rfmd_down(shop: Shop) -> None:
    shop.configure(presett="adaptive")
    shop.rfmd("serve", status=78)
    expect_words(shop.rfmd("status", status=78), "presett", "found no daemon", "then start rfmd")
    assert "systemctl reload" not in shop.rfmd("reload", status=1)


def test_every_service_answers_a_liveness_probe(shop: Shop) -> None:
    shop.start()
    names = "daemon", "cockpit", "sender", "receiver"
    expect({name: request(shop.ports[name], "/livez") for name in names}, dict.fromkeys(names, (200, "ok\n")))
