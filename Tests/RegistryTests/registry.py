#!/usr/bin/env python3
"""registry.py FOLDER [OPTIONS]: plays a schema registry on loopback whose answers are the files of a folder. Writes its port, then every path it is asked for."""
import argparse
import base64
import http.server
import json
import pathlib
import socketserver
import ssl
import time


def arguments() -> argparse.Namespace:
    """Of the command line."""
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--user", help="NAME:PASSWORD, without which nobody gets an answer")
    parser.add_argument("--token", help="a bearer token, in place of --user")
    parser.add_argument("--certificate", help="speaks TLS, with the certificate and key in this file")
    parser.add_argument("--delay", type=float, default=0, help="seconds before each answer")
    parser.add_argument("--failures", type=int, default=0, help="so many questions fail at first")
    parser.add_argument("--plain", action="store_true", help="says of what is missing what any web server says")
    parser.add_argument("--exact", action="store_true", help="treats the query as part of the file name")
    parser.add_argument("--no-guids", action="store_true", help="has no route for GUIDs, like an older registry")
    return parser.parse_args()


OPTIONS = arguments()


class Registry(http.server.BaseHTTPRequestHandler):
    """Answers one connection."""

    protocol_version = "HTTP/1.1"
    asked = 0

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        """One question."""
        print(self.path, flush=True)
        Registry.asked += 1
        time.sleep(OPTIONS.delay)
        wanted = OPTIONS.user and "Basic " + base64.b64encode(OPTIONS.user.encode()).decode()
        wanted = wanted or OPTIONS.token and f"Bearer {OPTIONS.token}"
        path = OPTIONS.folder / (self.path if OPTIONS.exact else self.path.partition("?")[0]).lstrip("/")
        if Registry.asked <= OPTIONS.failures:
            self.answer(503, b"not yet")
        elif wanted and self.headers.get("Authorization") != wanted:
            self.answer(401, b"who are you?")
        elif path.is_file():
            self.answer(200, path.read_bytes())
        elif OPTIONS.no_guids and (self.path.startswith("/schemas/guids/") or self.path == "/schemas/ids/"):
            self.answer(404, json.dumps({"error_code": 404, "message": "HTTP 404 Not Found"}).encode())
        elif OPTIONS.plain:
            self.answer(200 if path.is_dir() else 404, b"<html></html>")
        else:
            self.answer(404, json.dumps({"error_code": 40403, "message": "Schema not found"}).encode())

    def answer(self, status: int, body: bytes) -> None:
        """Sends it."""
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:  # pylint: disable=redefined-builtin
        """Paths are enough."""


class Server(socketserver.ThreadingTCPServer):
    """Not http.server's own, which asks for the name of its address."""

    daemon_threads = True


server = Server(("127.0.0.1", 0), Registry)
if OPTIONS.certificate:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(OPTIONS.certificate)
    server.socket = context.wrap_socket(server.socket, server_side=True)
print(server.server_address[1], flush=True)
server.serve_forever()
