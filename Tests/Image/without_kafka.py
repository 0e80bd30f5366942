"""The image's contents, the demo, a shop, and the libraries that are newer on Debian 13."""

import base64
import hmac
import json
import re
import subprocess
import time

from images import DEBIAN, IMAGE, PACKAGE
from ledger import Ledger
from podman import attempt, command_line, podman, remove_containers_and_volumes, with_progress
from processes import ROOT, TIMEOUT, request

import container
from container import NAME, ON_VOLUME, PUBLISHING, WEBHOOKS, documented, rfmd

MAX_BYTES_ABOVE_BASE = 150_000_000
SIGNING_KEY = b"the key that signs the webhooks."


def shell(script: str) -> str:
    return podman("run", "--rm", "--network", "none", "--entrypoint", "sh", IMAGE, "-ec", script)


def test_contents() -> None:
    image, base = json.loads(podman("image", "inspect", IMAGE, DEBIAN))
    assert list(image["Config"]["Volumes"]) == ["/data"]
    assert shell("id -u") == "10001"
    assert shell("for program in swift gcc systemctl; do command -v $program || true; done") == ""
    shell("ls /usr/lib/*/libmariadb.so.3")
    shell("rfmd init --currency USD --zone US/Eastern; rfmd validate")
    added = image["Size"] - base["Size"]
    print(f"the image adds {added // 1_000_000} MB to its base")
    assert added <= MAX_BYTES_ABOVE_BASE


def test_demo() -> None:
    # The container is kept for its exit code.
    podman("run", "-d", "--name", NAME, *PUBLISHING, *documented("docker run --rm", "rfmd demo"))
    container.await_health()
    container.sign_in(container.log())
    for path in "/manual/", "/manual/zh/", "/manual/search-index.js":
        response = request(container.COCKPIT, path)
        assert response[0] == 200, (path, response)
    container.stop()


def start_new_container() -> None:
    podman("rm", "--ignore", NAME)
    podman("run", *PUBLISHING, *documented("docker run", "rfmd serve"))
    container.await_health()


def send_webhooks(ledger: Ledger) -> None:
    for _ in range(3):
        order = ledger.new_order()
        body, now = json.dumps(order.event), str(int(time.time()))
        signature = base64.b64encode(hmac.digest(SIGNING_KEY, f"{order.number}.{now}.{body}".encode(), "sha256"))
        headers = {
            "webhook-id": str(order.number), "webhook-timestamp": now, "webhook-signature": f"v1,{signature.decode()}",
        }
        response = request(WEBHOOKS, "/standard", body.encode(), headers)
        assert response[0] == 200, response
        ledger.acknowledged.add(order)


def import_orders(ledger: Ledger) -> None:
    orders = [ledger.new_order() for _ in range(6)]
    rows = ("{order_id},{customer_id},{occurred_at},{amount}\n".format(**order.event) for order in orders)
    rfmd("import - --send", "order_id,customer_id,date,total\n" + "".join(rows))
    ledger.acknowledged.update(orders)


def enter_secret() -> None:
    rfmd("add source standard --secret-file -", f"whsec_{base64.b64encode(SIGNING_KEY).decode()}\n")
    container.await_health()


def fill_shop() -> Ledger:
    ledger = Ledger()
    import_orders(ledger)
    enter_secret()
    send_webhooks(ledger)
    container.await_totals(ledger)
    return ledger


def test_shop() -> None:
    start_new_container()
    ledger = fill_shop()
    rfmd("reload")
    limits = podman("exec", NAME, "sh", "-c", "set -- $(cat /proc/1/task/1/children); cat /proc/$1/limits")
    assert re.search(r"Max core file size +0 +0 ", limits), limits
    second = attempt(*ON_VOLUME, "serve")
    assert second.returncode != 0 and "already" in second.stderr, second
    container.stop()
    assert "code=stopped" in container.log() and "token=" not in container.log()
    start_new_container()
    container.await_totals(ledger)


def test_kill_and_restore() -> None:
    start_new_container()
    ledger = fill_shop()
    rfmd("backup")
    send_webhooks(ledger)
    podman("kill", NAME)
    podman("wait", NAME)
    start_new_container()
    container.await_totals(ledger)
    container.stop()
    podman(*ON_VOLUME, "restore", "--yes")
    start_new_container()
    container.await_totals(ledger)


def test_lost_volume() -> None:
    start_new_container()
    ledger = fill_shop()
    save, restore = documented("docker exec", "rfmd backup -"), documented("docker run", "< shop.rfmbackup")
    backup = subprocess.check_output(command_line("exec", *save[:save.index(">")]), timeout=TIMEOUT)
    container.stop()
    remove_containers_and_volumes()
    command = command_line("run", "--network", "none", *restore[:restore.index("<")])
    subprocess.run(command, input=backup, check=True, timeout=TIMEOUT)
    start_new_container()
    enter_secret()
    send_webhooks(ledger)
    container.await_totals(ledger)


def test_early_stop() -> None:
    podman("run", "-dit", "--name", NAME, "--network", "none", IMAGE)
    container.await_log("/#/join?token=")
    container.await_health()
    container.stop()


def test_libraries_pass_the_usual_tests() -> None:
    # The package's stage has Python and a C compiler.
    python = [
        "run", "--rm", "--network", "none", "-v", f"{ROOT}/Tests:/src/Tests:ro",
        "-e", "RFMD_BINARY=/src/.build/release/rfmd", PACKAGE, "python3", "-B",
    ]
    with_progress(*python, "Tests/Oracle/compare.py", "--seed", "1", "--seeds", "3")
    with_progress(*python, "Tests/Serve/scenarios.py", "access", "imports", "woo_pull.test_350_orders_in_one_second")


def test_libraries_decode_strictly() -> None:
    def record(customer: str) -> str:
        return json.dumps(Ledger().new_order().event | {"customer_id": customer})

    # json.dumps escapes these characters, the second as a surrogate pair.
    valid = [record("\u00e9"), record("\U0001f600")]
    invalid = [record("\ud800"), record("open").removesuffix('"}')]
    result = attempt(*ON_VOLUME, "replay", "-", stdin="\n".join(valid + invalid) + "\n")
    assert {json.loads(line)["subject"] for line in result.stdout.splitlines()} == {"\u00e9", "\U0001f600"}, result
    assert result.stderr.count('"reason":"not_json"') == len(invalid), result


def test_libraries_read_workbooks() -> None:
    for name, amounts in {"orders.xls": [45.5, 80, 129.9], "merged.xlsx": [20, 30]}.items():
        events = podman(
            "run", "--rm", "--network", "none", "-v", f"{ROOT}/Tests/ImportTests/Workbooks:/books:ro", IMAGE,
            "import", f"/books/{name}", "--sheet", "all", "--currency", "EUR", "--zone", "UTC", "--output", "-")
        assert sorted(map(float, re.findall(r'"amount":"([\d.]+)"', events))) == amounts, events
