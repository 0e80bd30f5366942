#!/usr/bin/env python3
"""server.py [--port PORT] [--state STATE]: the cockpit's page on loopback without a daemon, with invented customers.

It prints the link that opens the page. `&state=` in that link, too, shows what is seldom: slow, empty, recovering,
stale, partial, error, down; entry and people (no session, by link and by name); young (three days of history), rich
(a hundred million a month), ill (a daemon in trouble), group (several machines),
bare (no ladders, warnings and history), changed (another
order), demo, files (an export that ended decades ago), imported (a reconstructed past) and reconstructing.
"""

import argparse
import http.server
import json
import pathlib
import secrets
import sys
import time
import typing
import urllib.parse

from answers import answer, bare, rich
from campaigns import one_campaign
from shop import Answer, Query, Refused
from sources import YEARS, shifted, source

PAGE = pathlib.Path(__file__).parents[2] / "Sources" / "Page"
TYPES = {
    ".html": "text/html",
    ".css": "text/css",
    ".js": "text/javascript",
    ".json": "application/json",
    ".svg": "image/svg+xml",
}
TOKEN = "T"
# Who may come in by name, and with which password.
PEOPLE = {"mei": "cloud river lantern"}


def session(cookie: str) -> str:
    """A browser's way in from here on; none if it is empty."""
    return f"session={cookie}; HttpOnly; SameSite=Strict; Path=/" + ("" if cookie else "; Max-Age=0")


def who(name: str | None, state: str) -> Answer:
    """Who asks, and what he may do."""
    return {
        "name": name,
        "may": ["look"] if state == "bare" else ["look", "tick", "export"],
        "people": state != "bare",
        "ticks": state != "bare",
        "history": state != "bare",
        "source": source(state),
    }


class Handler(http.server.BaseHTTPRequestHandler):
    """Answers one connection."""

    protocol_version = "HTTP/1.1"
    state = ""
    # Who signed in by name, by his cookie; and how often somebody tried a wrong password.
    signed = dict[str, str]()
    wrong = 0

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        """A file of the page, the way in, or a question."""
        path, _, text = self.path.partition("?")
        query = dict(urllib.parse.parse_qsl(text))
        if path == "/enter":
            if query.get("token") == TOKEN:
                state = f"state={query.get('state', '')}; Path=/"
                self.send(303, b"", "text/plain", {"Location": "/"}, cookies=[session(TOKEN), state])
            else:
                self.send(401, b"", "text/plain")
        elif path.startswith("/v1/"):
            self.question(path.removeprefix("/v1/"), query, None)
        else:
            file = PAGE / (path.lstrip("/") or "index.html")
            isThere = file.parent == PAGE and file.is_file()  # pylint: disable=invalid-name
            self.send(
                200 if isThere else 404,
                file.read_bytes() if isThere else b"not found",
                f"{TYPES.get(file.suffix, 'text/plain')}; charset=utf-8",
            )

    do_DELETE = do_GET

    def do_POST(self) -> None:  # pylint: disable=invalid-name
        """A question with something to it."""
        path, _, text = self.path.partition("?")
        told = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or b"{}")
        self.question(path.removeprefix("/v1/"), dict(urllib.parse.parse_qsl(text)), told)

    def question(self, path: str, query: Query, told: Answer | None) -> None:
        """One below /v1/, by whoever may ask."""
        pairs = [part.strip().partition("=") for part in self.headers.get("Cookie", "").split(";")]
        cookies = {name: value for name, _, value in pairs}
        state, name = cookies.get("state", Handler.state), Handler.signed.get(cookies.get("session", ""))
        if state == "down":
            self.close_connection = True
            return
        time.sleep(1.2 if state == "slow" else 0)
        try:
            if path == "session" and told is not None:
                self.send(204, b"", "text/plain", cookies=[session(self.sign_in(told))])
                return
            isByName = state == "people"  # pylint: disable=invalid-name
            if state == "entry" or not (name or (cookies.get("session") == TOKEN and not isByName)):
                raise Refused(401, "no session", people=isByName)
            if path == "session/end":
                self.send(204, b"", "text/plain", cookies=[session("")])
                return
            if state == "files":
                query = json.loads(shifted(json.dumps(query), YEARS))
            if path.startswith("campaigns/"):
                body = one_campaign(self.command, path)
            else:
                body = who(name, state) if path == "session" else answer(path, query, told, name, state)
            if isinstance(body, dict) and state in ("bare", "rich"):
                body = bare(body) if state == "bare" else rich(body)
            if isinstance(body, dict) and state == "files":
                body = json.loads(shifted(json.dumps(body), -YEARS))
            kind = "text/csv; charset=utf-8" if isinstance(body, str) else "application/json"
            text = body if isinstance(body, str) else json.dumps(body)
            self.send(200 if body else 204, text.encode() if body else b"", kind)
        except Refused as refused:
            self.send(refused.status, json.dumps(refused.body).encode(), "application/problem+json")

    @staticmethod
    def sign_in(told: Answer) -> str:
        """Lets somebody in by his password, and gives him a cookie."""
        if Handler.wrong >= 5:
            raise Refused(429, "too many wrong passwords", wait_seconds=60)
        if PEOPLE.get(told["name"]) != told["password"]:
            Handler.wrong += 1
            raise Refused(401, "wrong name or password")
        Handler.wrong, cookie = 0, secrets.token_hex(8)
        Handler.signed[cookie] = told["name"]
        return cookie

    def send(
        self,
        status: int,
        body: bytes,
        kind: str,
        headers: typing.Mapping[str, str] | None = None,
        cookies: typing.Sequence[str] = (),
    ) -> None:
        """With the headers that the daemon sends."""
        self.send_response(status)
        always = {
            "Content-Type": kind,
            "Content-Length": str(len(body)),
            "Content-Security-Policy": "default-src 'self'",
            "X-Content-Type-Options": "nosniff",
            "Cache-Control": "no-cache",
        }
        for name, value in {**always, **(headers or {})}.items():
            self.send_header(name, value)
        for cookie in cookies:
            self.send_header("Set-Cookie", cookie)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:  # pylint: disable=redefined-builtin
        """Nothing: who looks at the page sees it."""


class Server(http.server.ThreadingHTTPServer):
    """A browser that goes while it is answered is no error."""

    # Each of the two browsers opens six connections at once, and the kernel drops those that do not fit.
    request_queue_size = 64

    def handle_error(self, request: typing.Any, client_address: typing.Any) -> None:
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


def start(port: int = 0) -> Server:
    """A server on loopback that does not answer yet: call serve_forever."""
    return Server(("127.0.0.1", port), Handler)


def main() -> None:
    """For whoever works on the page."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=8731)
    parser.add_argument("--state", default="")
    options = parser.parse_args()
    Handler.state = options.state
    server = start(options.port)
    print(f"http://127.0.0.1:{server.server_port}/enter?token={TOKEN}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
