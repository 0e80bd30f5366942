"""Gives a SQL source wrong queries, slow servers and each kind of connection, on real PostgreSQL and MariaDB."""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import time

from databases import MariaDB, Postgres, make_certificate, running
from served_shop import Shop, expect, expect_words
from sql_till import CHECK_THE_CONNECTION, TOPIC, SQLTill, insertion, on_both_servers, select_list

# Faults


@on_both_servers
def test_no_child_inherits_the_connection(shop: Shop, till: SQLTill) -> None:
    (receipt,) = till.sell([7], days_ago=3)
    with till.database.closed_gate():
        till.start(query=till.gated_query(receipt))
        shop.wait_for("the query", till.database.sessions_at_gate)
        process = pathlib.Path(f"/proc/{shop.service.process.pid}")
        for link in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if int(link.name) > 2 and os.readlink(link).startswith("socket:"):
                    flags = (process / "fdinfo" / link.name).read_text().split("flags:")[1].split()[0]
                    assert int(flags, 8) & os.O_CLOEXEC, f"a child would inherit the socket {link.name}"


@on_both_servers
def test_the_query_cannot_write(shop: Shop, till: SQLTill) -> None:
    database, select = till.database, f"SELECT {select_list()} FROM receipts"
    till.sell([1, 2], days_ago=3)
    till.use_url(database.url("admin"))
    source, target = database.folder / "source.txt", database.folder / "target.txt"
    source.write_text("1\n")
    database.run(till.choose(
        postgres="CREATE TABLE visits (n INT);"
        "CREATE FUNCTION visit() RETURNS INT LANGUAGE sql AS 'INSERT INTO visits VALUES (1) RETURNING 1'",
        mysql="CREATE TABLE visits (n INT) ENGINE = MyISAM;\nDELIMITER //\n"
        "CREATE FUNCTION visit() RETURNS INT BEGIN INSERT INTO visits VALUES (1); RETURN 1; END //"))
    statements = [
        f"DELETE FROM receipts RETURNING {select_list()}", "DROP TABLE receipts", f"{select} FOR UPDATE",
        f"{select}; COMMIT; DELETE FROM receipts", f"{select} WHERE visit() = 1",
        *till.choose(
            postgres=[f"WITH gone AS (DELETE FROM receipts RETURNING id) {select}", f"COPY receipts TO '{target}'"],
            mysql=[f"{select} INTO OUTFILE '{target}'", f"LOAD DATA LOCAL INFILE '{source}' INTO TABLE visits"])]
    contents = "SELECT * FROM receipts ORDER BY id; SELECT * FROM visits"
    before = database.run(contents)
    for statement in statements:
        refusal = " ".join(till.add(query=statement, status=1).split())
        assert "changes and locks nothing" in refusal or "correct the query" in refusal, f"{statement}: {refusal}"
        expect((database.run(contents), target.exists()), (before, False))
    till.add(query=select)


@on_both_servers
def test_each_fault_has_a_remedy(shop: Shop, till: SQLTill) -> None:
    database = till.database
    till.sell([1, 2], days_ago=3)
    database.run("CREATE TABLE staff (pin VARCHAR(20)); INSERT INTO staff VALUES ('hush-one'), ('hush-two')")
    till.use_url(database.url(password="hush-wrong"))
    till.start()
    till.await_failure(f"rfmd cannot fetch the orders of '{TOPIC}'", CHECK_THE_CONNECTION)
    expect_words(shop.rfmd("status"), CHECK_THE_CONNECTION)
    till.use_url(database.url())
    till.check()

    till.reload(query=till.query("EXISTS (SELECT pin FROM staff)"))
    till.await_failure("grant this user SELECT")
    database.run("GRANT SELECT ON staff TO reader")
    till.check()

    till.use_url(database.url("admin"))
    # Both servers quote the row's value in their message.
    if database.kind == "mysql":
        database.run("CREATE FUNCTION as_number(pin TEXT) RETURNS INT RETURN pin")
    failing = till.choose(postgres="pin::int", mysql="as_number(pin)")
    expect_words(database.attempt(f"SELECT {failing} FROM staff").stderr, "hush-one")
    for query, *phrases in [
        (till.query(amount=None), "has no column 'amount'", "name it with AS"),
        (till.query(amount="totl"), "totl", "correct the query"),
        (till.query() + " FOR UPDATE", "changes and locks nothing"),
        (till.query(clerk=f"(SELECT {failing} FROM staff)"), "failed while it ran", "the database's own client"),
    ]:
        till.reload(query=query)
        till.await_failure(*phrases)
    till.reload(query=till.query())
    till.check()


@on_both_servers
def test_a_repeated_id_beyond_the_preview_fails_the_read(shop: Shop, till: SQLTill) -> None:
    first = till.sell(list(range(1, 101)) * 11, days_ago=3)[0]
    till.database.run(insertion([dataclasses.replace(first, id=first.id + 50_000, cents=1)]))
    till.add(query=till.query(order_id="id % 50000") + " ORDER BY id")
    shop.launch()
    shop.await_ready()
    till.await_failure(f"the query returns the order '{first.id}' twice", "one row for each order")
    # Identical rows do no harm.
    till.database.run(f"UPDATE receipts SET total = {first.cents / 100:.2f} WHERE id > 50000")
    till.check()


def stop_promptly(shop: Shop) -> None:
    began = time.monotonic()
    shop.stop()
    assert time.monotonic() - began < 5, "the stop has waited for the database"


@on_both_servers
def test_the_time_limit_and_a_stop(shop: Shop, till: SQLTill) -> None:
    database = till.database
    database.restart_with_tls()
    receipts = till.sell(list(range(1, 101)) * 12, days_ago=3)
    with database.closed_gate():
        till.start(query=till.gated_query(receipts[1_100]), timeout="1s")
        till.await_failure("the query took longer than 1 s", "raise 'timeout'")
        shop.wait_for("another attempt", database.sessions_at_gate)
        with shop.service.frozen():
            shop.wait_for("the server to end the query by itself", lambda: not database.sessions_at_gate())
        shop.stop()
        abandoned = database.sessions_at_gate()
        till.start(timeout="5m")
        shop.wait_for("the middle of the result", lambda: database.sessions_at_gate() - abandoned)
        stop_promptly(shop)
    with database.service.frozen():
        shop.start()
        stop_promptly(shop)
    shop.start()
    till.check()
    shop.stop()
    # Without known ids to check, rfmd writes from the first row on.
    shutil.rmtree(shop.data)
    # This result repeats each row a million times, so it still streams when rfmd stops.
    copies = "(SELECT 1 AS one FROM receipts)"
    till.start(query=f"SELECT {select_list(copied='1')} FROM receipts, {copies} a, {copies} b")
    shop.wait_for("the first batch", till.written)
    stop_promptly(shop)


@on_both_servers
def test_a_reload_cancels_the_query(shop: Shop, till: SQLTill) -> None:
    (receipt,) = till.sell([7], days_ago=3)
    with till.database.closed_gate():
        till.start(query=till.gated_query(receipt), timeout="1h")
        shop.wait_for("the query", till.database.sessions_at_gate)
        till.reload(query=till.query())
        till.check()
        shop.wait_for("the server to end the query", lambda: not till.database.sessions_at_gate())


# Connections


def test_postgres_trusts_the_systems_authorities(shop: Shop) -> None:
    with running(Postgres) as database:
        till = SQLTill(shop, database)
        certificate = database.restart_with_tls()
        for parameters in "sslmode=verify-full", "sslrootcert=system":
            till.use_url(f"{database.url()}?{parameters}")
            shop.environment.pop("SSL_CERT_FILE", None)
            expect_words(till.add(status=1), "certificate verify failed")
            shop.environment["SSL_CERT_FILE"] = str(certificate)
            till.add()


def test_a_cast_has_the_servers_collation(shop: Shop) -> None:
    """MySQL 8 gives the library's connections another collation than its tables. This server imitates that."""
    with running(MariaDB) as database:
        till = SQLTill(shop, database)
        till.sell([7])
        database.run(
            "ALTER TABLE receipts CONVERT TO CHARACTER SET utf8mb4;"
            "SET GLOBAL init_connect = 'SET collation_connection = utf8mb4_unicode_ci'")
        till.add(query=till.query("state <> CAST(id AS CHAR)"))


@on_both_servers
def test_tls(shop: Shop, till: SQLTill) -> None:
    def expect_refusal(parameters: str) -> None:
        till.use_url(f"{till.database.url()}?{parameters}")
        expect_words(till.add(status=1), CHECK_THE_CONNECTION)

    trusting_another = f"sslmode=verify-full&sslrootcert={make_certificate(shop.folder, 'another')}"
    expect_refusal(trusting_another)
    certificate = till.database.restart_with_tls()
    expect_refusal(trusting_another)
    expect_refusal("sslmode=disable")
    till.use_url(f"{till.database.url()}?sslmode=verify-full&sslrootcert={certificate}")
    till.start()
    till.check()


def test_a_pooler(shop: Shop) -> None:
    with running(Postgres) as database, database.pooler() as url:
        till = SQLTill(shop, database)
        till.sell(list(range(1, 101)) * 11, days_ago=3)
        till.use_url(url)
        till.start()
        till.check()
        # The pooler's other clients get the same sessions.
        settings = "SHOW TimeZone; SHOW statement_timeout; SHOW transaction_read_only;"
        expect(database.run(f"\\connect {url}\n{settings * 2}"), ["Asia/Tokyo", "0", "off"] * 2)


@on_both_servers
def test_libmariadb_is_loaded_only_when_configured(shop: Shop, till: SQLTill) -> None:
    till.use_url(till.database.socket_url())
    till.start()
    till.check()
    libraries = pathlib.Path(f"/proc/{shop.service.process.pid}/maps").read_text()
    expect("libmariadb" in libraries, till.choose(postgres=False, mysql=True))


def test_a_missing_libmariadb_has_a_remedy(shop: Shop) -> None:
    # The loader finds this empty file first, and then gives up.
    obstacle = shop.other_folder / "libmariadb.so.3"
    obstacle.touch()
    shop.environment["LD_LIBRARY_PATH"] = str(obstacle.parent)
    remedy = "install the package libmariadb3"
    with running(MariaDB) as database:
        till = SQLTill(shop, database)
        till.sell([7], days_ago=3)
        expect_words(till.add(status=1), remedy)
        till.start()
        till.await_failure(remedy)
        # The remedy needs no restart.
        obstacle.unlink()
        till.reload()
        till.check()
