"""A strict mock of WooCommerce's REST API on loopback, with the traps of a real shop and the faults of its host."""

import base64
import collections
import dataclasses
import datetime
import email.utils
import gzip
import hmac
import http.server
import json
import operator
import pathlib
import random
import secrets
import ssl
import subprocess
import sys
import threading
import time
import traceback
import urllib.parse
from collections.abc import Callable
from typing import Any, Self

from woocommerce_orders import BASKET, Order, Orders

INDEX, API = "/wp-json/", "/wp-json/wc/v3"
OAUTH = {"oauth_consumer_key", "oauth_nonce", "oauth_signature", "oauth_signature_method", "oauth_timestamp"}
PARAMETERS = {
    "status", "orderby", "order", "per_page", "page", "offset", "modified_after", "dates_are_gmt", "_fields", "_",
    "rest_route", "exclude"}
# Every error's body has these words, so that a test can see whether rfmd quotes it.
BODY_TEXT = "words of the shop"


@dataclasses.dataclass
class Request:
    path: str
    query: dict[str, str]
    authorization: str
    # The path and the query as they were sent.
    target: str
    # The consumer key, once the shop has accepted it.
    key: str | None = None


@dataclasses.dataclass
class Response:
    status: int
    body: bytes
    headers: dict[str, str]


def data(value: object, status: int = 200, headers: dict[str, str] | None = None) -> Response:
    """Like PHP, this escapes slashes and all that is not ASCII."""
    body = json.dumps(value).replace("/", "\\/").encode()
    return Response(status, body, {"Content-Type": "application/json; charset=UTF-8"} | (headers or {}))


def error(status: int, code: str) -> Response:
    return data({"code": code, "message": BODY_TEXT, "data": {"status": status}}, status)


def page(status: int, headers: dict[str, str] | None = None) -> Response:
    body = f"<!DOCTYPE html><p>{BODY_TEXT}</p>".encode()
    return Response(status, body, {"Content-Type": "text/html"} | (headers or {}))


def encoded(text: str) -> str:
    return urllib.parse.quote(text, safe="")


# These faults replace the response. The others are strips_authorization, token_plugin, redirect, cached_page,
# short_page, cut_off, hang, down, and those of STRAY_OUTPUT.
FIXED_RESPONSES = {
    "wrong_key": error(401, "woocommerce_rest_authentication_error"),
    "firewall": page(403),
    "rate_limit": page(429, {"Retry-After": "600"}),
    "maintenance": page(503, {"Retry-After": "600"}),
    "maintenance_200": page(200),
    "fatal_error": error(500, "internal_server_error"),
    "no_route": error(404, "rest_no_route"),
    "html_404": page(404),
    "empty_list": data([], headers={"X-WP-Total": "0"}),
}

# What PHP prints before and after the JSON. It hides a php_notice from a client that accepts only JSON.
NOTICE = f"<br />\n<b>Warning</b>: Undefined array key [] in {BODY_TEXT}<br />\n"
STRAY_OUTPUT = {
    "php_notice": (NOTICE, ""), "forced_notice": (NOTICE, ""), "byte_order_mark": ("\n\ufeff", ""),
    "stray_letter": ("s", ""), "comment": ("", "\n<!-- Cached [0.2 s] -->"), "late_notice": ("", NOTICE)}


class WooCommerce(Orders):
    """Serves within a `with` block, which fails at its end if a request was one that rfmd must never send."""

    def __init__(
        self, folder: pathlib.Path, *, tls: bool = False, zone: str = "Europe/Berlin", posts_storage: bool = False,
        clock: Callable[[], float] = time.time,
    ) -> None:
        super().__init__(zone, posts_storage, clock)
        self.keys: dict[str, str] = {}
        self.key, self.secret = self.add_key()
        self.nonces: set[str] = set()
        self.requests: list[Request] = []
        self.violations: list[str] = []
        # This runs before each response, so a test can edit orders between two pages.
        self.before_request: Callable[[Request], object] = lambda request: None
        self.fault: str | None = None
        # The look-up of each of these orders gets one of the fixed responses.
        self.look_up_faults: dict[int, str] = {}
        # PHP fails on these orders. If it fails only on their items, a list of nothing but ids works.
        self.broken: set[int] = set()
        self.fails_only_on_items = False
        # A larger page takes the host too long.
        self.largest_page = 100
        # With "plain", WordPress reads the route only from a parameter. With "no_rewrite", it also gets no other path.
        self.permalinks = "pretty"
        # If this is set, a cache keeps each successful response under its address.
        self.cache: dict[str, Response] | None = None
        # The fault `redirect` leads to this other mock.
        self.moved_to: WooCommerce | None = None
        self.server, self.tls = Server(self), tls
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"
        # WordPress's own address, with the scheme that PHP sees.
        self.home = self.url
        self.certificate = folder / f"woocommerce-{self.server.server_port}.pem"
        if tls:
            self.server.use_tls(self.certificate)

    def __enter__(self) -> Self:
        threading.Thread(target=self.server.serve_forever, args=[0.1], daemon=True).start()
        return self

    def __exit__(self, *exception: object) -> None:
        self.server.shutdown()
        self.server.server_close()
        assert not self.violations, f"the shop has seen: {sorted(set(self.violations))}"

    def add_key(self) -> tuple[str, str]:
        key = f"ck_{secrets.token_hex(20)}"
        self.keys[key] = f"cs_{secrets.token_hex(20)}"
        return key, self.keys[key]

    def respond(self, request: Request) -> Response:
        self.requests.append(request)
        self.note_violations(request)
        self.before_request(request)
        if fixed := FIXED_RESPONSES.get(self.fault or ""):
            return fixed
        if self.fault == "redirect" and self.moved_to:
            location = f"{self.moved_to.url}{request.path}?{urllib.parse.urlencode(request.query)}"
            return page(301, {"Location": location})
        if self.cache is None:
            return self.run_wordpress(request)
        response = self.cache.get(request.target) or self.run_wordpress(request)
        if response.status == 200:
            self.cache[request.target] = response
        return response

    def run_wordpress(self, request: Request) -> Response:
        if self.permalinks == "no_rewrite" and request.path != "/index.php":
            return page(404)
        if self.permalinks != "pretty" and "rest_route" not in request.query:
            return page(301, {"Location": f"{self.home}{request.path}/"})
        path = "/wp-json" + request.query["rest_route"] if "rest_route" in request.query else request.path
        if self.fault == "token_plugin" and request.authorization:
            return error(403, "jwt_auth_bad_auth_header")
        if path == INDEX:
            return data({"timezone_string": self.zone.key, "home": self.home.replace("http:", "https:")})
        if "wp-json/wc/" in request.target:
            request.key = self.basic_key(request) or self.oauth_key(request)
        return self.route(path, request.query) if request.key else error(401, "woocommerce_rest_cannot_view")

    def note_violations(self, request: Request) -> None:
        query = request.query
        self.violations += [f"the parameter {name}" for name in query.keys() - PARAMETERS - OAUTH]
        if "cs_" in f"{request.path}{query}":
            self.violations.append("a secret in the URL")
        if request.authorization and not self.tls:
            self.violations.append("a secret over http")
        if query.get("modified_after", "").endswith("Z") and query.get("dates_are_gmt") == "true":
            self.violations.append("a time with both Z and dates_are_gmt")

    # Authentication

    def basic_key(self, request: Request) -> str | None:
        has_header = self.fault != "strips_authorization" and request.authorization.startswith("Basic ")
        if not self.home.startswith("https:") or not has_header:
            return None
        key, _, secret = base64.b64decode(request.authorization.removeprefix("Basic ")).decode().partition(":")
        return key if self.keys.get(key) == secret else None

    def oauth_key(self, request: Request) -> str | None:
        """Checks the signature of RFC 5849, section 3.4, which has no token here."""
        query = dict(request.query)
        if not OAUTH <= query.keys() or (key := query["oauth_consumer_key"]) not in self.keys:
            return None
        signature = query.pop("oauth_signature")
        pairs = "&".join(f"{encoded(name)}={encoded(value)}" for name, value in sorted(query.items()))
        text = f"GET&{encoded(self.home + request.path)}&{encoded(pairs)}"
        algorithm = {"HMAC-SHA1": "sha1", "HMAC-SHA256": "sha256"}[query["oauth_signature_method"]]
        wanted = base64.b64encode(hmac.digest(f"{self.keys[key]}&".encode(), text.encode(), algorithm)).decode()
        is_fresh = abs(int(query["oauth_timestamp"]) - self.clock()) <= 900 and query["oauth_nonce"] not in self.nonces
        self.nonces.add(query["oauth_nonce"])
        return key if signature == wanted and is_fresh else None

    # Routes

    def route(self, path: str, query: dict[str, str]) -> Response:
        """A read key also opens the customers and the gateways' settings, but rfmd has no business there."""
        if path == f"{API}/orders":
            return self.list_orders(query)
        if (id := path.removeprefix(f"{API}/orders/")).isdigit():
            return self.look_up(int(id))
        if path == f"{API}/reports/orders/totals":
            totals = collections.Counter(order.status for order in self.orders.values() if not order.is_trashed)
            return data([{"slug": slug, "total": total} for slug, total in ({"unused": 0} | totals).items()])
        if path == f"{API}/data/currencies/current":
            return data({"code": "EUR", "name": "Euro", "symbol": "&euro;"})
        self.violations.append(f"the path {path}")
        return FIXED_RESPONSES["no_route"]

    def look_up(self, id: int) -> Response:
        if fault := self.look_up_faults.get(id):
            return FIXED_RESPONSES[fault]
        if id not in self.orders:
            return error(404, "woocommerce_rest_shop_order_invalid_id")
        return FIXED_RESPONSES["fatal_error"] if id in self.broken else data(self.document(self.orders[id]))

    def list_orders(self, query: dict[str, str]) -> Response:
        size = int(query.get("per_page", 10))
        if not 1 <= size <= 100:
            return error(400, "rest_invalid_param")
        offset = int(query.get("offset", 0)) or (int(query.get("page", 1)) - 1) * size
        matches = self.matching(query)
        orders = matches[0 if self.fault == "cached_page" else offset :][:size]
        total = len(matches) if orders else 0
        if len(orders) > self.largest_page:
            return page(504)
        if any(order.id in self.broken for order in orders) and not (self.fails_only_on_items and "_fields" in query):
            return FIXED_RESPONSES["fatal_error"]
        if self.fault == "short_page":
            # WooCommerce drops unreadable orders after it has cut the page. Baskets stand in for them here.
            orders = [order for order in orders if order.status != BASKET]
        documents = [self.document(order) for order in orders]
        if fields := query.get("_fields"):
            documents = [{name: each[name] for name in fields.split(",")} for each in documents]
        return data(documents, headers={"X-WP-Total": str(total), "X-WP-TotalPages": str(-(-total // size))})

    def matching(self, query: dict[str, str]) -> list[Order]:
        statuses, after = query.get("status", "any").split(","), self.modified_after(query)

        def has_status(order: Order) -> bool:
            if "any" in statuses:
                return not order.is_trashed
            return ("trash" if order.is_trashed else order.status) in statuses

        orders = [order for order in self.orders.values() if has_status(order) and order.modified > after]
        orders = [order for order in orders if str(order.id) not in query.get("exclude", "").split(",")]
        # The database returns ties in any order.
        random.Random(len(self.requests)).shuffle(orders)
        field = {"id": "id", "date": "placed", "modified": "modified"}[query.get("orderby", "date")]
        return sorted(orders, key=operator.attrgetter(field), reverse=query.get("order", "desc") == "desc")

    def modified_after(self, query: dict[str, str]) -> float:
        """WordPress first turns every value into a local time, and only then compares it with the chosen column.

        With the flag, a Z therefore shifts the time twice, and 02:30 becomes 03:30 when summer time begins."""
        if "modified_after" not in query:
            return 0
        given = datetime.datetime.fromisoformat(query["modified_after"])
        local = datetime.datetime.fromtimestamp(given.replace(tzinfo=given.tzinfo or self.zone).timestamp(), self.zone)
        return (local.replace(tzinfo=datetime.UTC) if query.get("dates_are_gmt") == "true" else local).timestamp()


class Server(http.server.ThreadingHTTPServer):
    def __init__(self, shop: WooCommerce) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.shop = shop

    def use_tls(self, certificate: pathlib.Path) -> None:
        key = certificate.with_suffix(".key")
        options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test".split()
        options += ["-addext", "subjectAltName=IP:127.0.0.1", "-out", str(certificate), "-keyout", str(key)]
        subprocess.run(["openssl", *options], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """A kill breaks rfmd's connections. Any other error, such as a malformed parameter, fails the test."""
        if not isinstance(sys.exc_info()[1], OSError):
            self.shop.violations.append(traceback.format_exc())


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def do_GET(self) -> None:
        shop, target = self.server.shop, urllib.parse.urlsplit(self.path)
        if self.command != "GET" or "Content-Length" in self.headers:
            shop.violations.append(f"a {self.command} that may write")
        query = dict(urllib.parse.parse_qsl(target.query, keep_blank_values=True))
        with shop.lock:
            response = shop.respond(Request(target.path, query, self.headers.get("Authorization", ""), self.path))
            fault = shop.fault or ""
        if fault in ("hang", "down", "cut_off"):
            self.close_connection = True
        if fault == "hang":
            # This returns when the client gives up.
            self.rfile.read()
        elif fault != "down":
            self.send(response, fault)

    do_POST = do_PUT = do_PATCH = do_DELETE = do_HEAD = do_GET

    def send(self, response: Response, fault: str) -> None:
        if fault == "php_notice" and self.headers["Accept"] == "application/json":
            fault = ""
        before, after = STRAY_OUTPUT.get(fault, ("", ""))
        body = before.encode() + response.body + after.encode()
        if before:
            # PHP can set neither a status nor a header once it has printed something.
            response = Response(200, body, {"Content-Type": "text/html"})
        if "gzip" in self.headers.get("Accept-Encoding", ""):
            body = gzip.compress(body, 1)
            response = dataclasses.replace(response, headers=response.headers | {"Content-Encoding": "gzip"})
        else:
            self.server.shop.violations.append("a request that accepts no compression")
        self.send_response_only(response.status)
        date = email.utils.formatdate(self.server.shop.clock(), usegmt=True)
        for name, value in (response.headers | {"Date": date, "Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[: len(body) // 2] if fault == "cut_off" else body)
