#!/usr/bin/env python3
"""Compares the rate at which `rfmd receive` stores signed webhooks with the rate at which it answers them with 404.

It needs Debian's package wrk, and an existing topic that it may fill.
"""

import argparse
import base64
import hmac
import json
import pathlib
import re
import statistics
import subprocess
import tempfile

SECRET = "benchmark-secret-0123456789"


def wrk_script(size: int) -> str:
    """Returns a script that sends 1,000 different orders of about `size` bytes in turn."""
    lines = ["local all, sent = {}, 0", "function init()"]
    for order in range(1, 1001):
        items = [{"id": order * 7919 + item, "title": f"Item {item}", "price": "19.90"} for item in range(size // 55)]
        body = json.dumps({"id": order, "customer": {"id": order}, "line_items": items})
        signature = base64.b64encode(hmac.digest(SECRET.encode(), body.encode(), "sha256")).decode()
        headers = f"['X-Shopify-Topic'] = 'orders/create', ['X-Shopify-Hmac-Sha256'] = '{signature}'"
        lines.append(f"all[{order}] = wrk.format('POST', nil, {{ {headers} }}, '{body}')")
    return "\n".join([*lines, "end", "function request() sent = sent + 1; return all[sent % #all + 1] end"])


def rate(command: list[str], must_succeed: bool) -> float:
    output = subprocess.check_output(command, text=True)
    if "Socket errors" in output or (must_succeed and "Non-2xx" in output):
        raise SystemExit(output)
    return float(re.findall(r"Requests/sec: +(\S+)", output)[0])


def compare(wrk: list[str], address: str, runs: int) -> None:
    ratios = []
    for _ in range(runs):
        idle, stored = rate([*wrk, f"{address}/nothing"], False), rate([*wrk, f"{address}/shopify"], True)
        ratios.append(stored / idle)
        print(f"doing nothing {idle:.0f}/s, storing {stored:.0f}/s, ratio {ratios[-1]:.2f}", flush=True)
    print(f"median ratio {statistics.median(ratios):.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", nargs="?", default=".build/release/rfmd")
    parser.add_argument("--brokers", required=True)
    parser.add_argument("--topic", required=True)
    for name, default in ("bytes", 2000), ("connections", 200), ("seconds", 5), ("runs", 5):
        parser.add_argument(f"--{name}", type=int, default=default)
    options = parser.parse_args()
    route = {"path": "/shopify", "topic": options.topic, "kind": "shopify", "secrets": [SECRET]}
    settings = {
        "kafka": {"bootstrap": options.brokers},
        "inputs": [{"topic": options.topic, "format": "shopify"}],
        "receive": {"listen": "127.0.0.1:0", "monitor": "127.0.0.1:0", "routes": [route]},
    }
    with tempfile.TemporaryDirectory() as folder:
        config, script = pathlib.Path(folder, "rfmd.yaml"), pathlib.Path(folder, "orders.lua")
        config.write_text(json.dumps(settings))
        script.write_text(wrk_script(options.bytes))
        wrk = ["wrk", "-t1", f"-c{options.connections}", f"-d{options.seconds}", "--timeout=10", f"-s{script}"]
        with subprocess.Popen([options.binary, "receive", "-c", config], stderr=subprocess.PIPE, text=True) as receiver:
            try:
                for line in receiver.stderr or []:
                    if "code=ready" in line:
                        compare(wrk, re.findall(r"http://[\d.:]+", line)[0], options.runs)
                        return
                    print(line, end="")
                raise SystemExit("the receiver did not start")
            finally:
                receiver.terminate()


if __name__ == "__main__":
    main()
