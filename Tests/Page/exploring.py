"""Starts the real `rfmd explore`, and a browser for its page."""
import contextlib
import pathlib
import re
import shutil
import subprocess
import threading
from collections.abc import Iterator

from playwright.sync_api import sync_playwright
from visit import Place, expect


@contextlib.contextmanager
def explore(binary: str, file: pathlib.Path, *options: str, pictures: pathlib.Path | None) -> Iterator[Place]:
    """Yields the browser and the link that rfmd printed, and stops both programs at the end."""
    command = [binary, "explore", str(file), *options]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as rfmd:
        watchdog = threading.Timer(600, rfmd.kill)
        watchdog.start()
        try:
            link = next((found[0] for line in rfmd.stdout if (found := re.search(r"http://\S+/enter\S+", line))), "")
            expect(link, "rfmd explore ended without a link")
            with sync_playwright() as playwright:
                browser = playwright.chromium.launch(
                    executable_path=shutil.which("chromium-headless-shell"),
                    args=["--no-sandbox", "--disable-dev-shm-usage"],
                )
                yield Place(browser, link, pictures=pictures)
        finally:
            rfmd.terminate()
            rfmd.communicate()
            watchdog.cancel()
