"""Builds the image, and runs the scenarios on it. `make image-test` calls this as root."""

import argparse
import os
import pathlib
import subprocess
import sys
import traceback
from collections.abc import Callable

sys.path.extend(str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("Harness", "Serve"))

import with_kafka
import with_kubernetes
import without_kafka
from images import build_images
from kafka_broker import KAFKA_HOME
from kubelet import install_control_plane
from podman import remove_containers_and_volumes

import container


def passes(scenario: Callable[[], None]) -> bool:
    try:
        scenario()
    except Exception:
        print(f"{scenario.__name__} FAILED\n{traceback.format_exc()}{container.log()[-4_000:]}", flush=True)
        return False
    finally:
        remove_containers_and_volumes()
    print(f"{scenario.__name__} passed", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="pack a debug build instead of a release build")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("words", nargs="*", help="run only the scenarios whose names contain one of these")
    options = parser.parse_args()
    chosen = [
        scenario for name, scenario in (vars(without_kafka) | vars(with_kafka) | vars(with_kubernetes)).items()
        if name.startswith("test_") and any(word in name for word in options.words or [""])
    ]
    if not chosen:
        parser.error("there is no such scenario")
    if os.geteuid() != 0 or not KAFKA_HOME:
        parser.error("this needs root, and a Kafka distribution in KAFKA_HOME")
    if not options.isolated:
        if with_kubernetes.test_kubernetes in chosen:
            install_control_plane()
        build_images(options.quick)
        # With only a loopback of their own, the scenarios find the manual's ports free, and can reach nothing else.
        again = [sys.executable, "-B", __file__, "--isolated", *options.words]
        os.execvp("unshare", ["unshare", "--net", "--mount", *again])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    remove_containers_and_volumes()
    return 0 if all([passes(scenario) for scenario in chosen]) else 1


if __name__ == "__main__":
    sys.exit(main())
