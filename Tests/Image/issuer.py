"""A mock OIDC issuer. It gives one client short-lived tokens for its secret, and signs them with a key of its own."""

import base64
import http.server
import json
import pathlib
import subprocess
import threading
import time

AUDIENCE, TOKEN_SECONDS = "kafka", 15


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, folder: pathlib.Path, client: str, secret: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.key, self.client = f"http://127.0.0.1:{self.server_address[1]}", folder / "issuer.pem", client
        self.authorization = "Basic " + base64.b64encode(f"{client}:{secret}".encode()).decode()
        self.refusals = 0
        subprocess.run(["openssl", "genrsa", "-out", self.key, "2048"], check=True, capture_output=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def keys(self) -> dict:
        output = subprocess.check_output(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"], text=True)
        modulus = encoded(bytes.fromhex(output.strip().removeprefix("Modulus=")))
        return {"keys": [{"kty": "RSA", "kid": "only", "alg": "RS256", "use": "sig", "n": modulus, "e": "AQAB"}]}

    def token(self) -> dict:
        now = int(time.time())
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": self.client, "iat": now, "exp": now + TOKEN_SECONDS}
        text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "only"}, claims))
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self.key], input=text.encode())
        return {"access_token": f"{text}.{encoded(signature)}", "token_type": "Bearer", "expires_in": TOKEN_SECONDS}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer(200, self.server.keys())

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        if self.headers["Authorization"] == self.server.authorization:
            return self.answer(200, self.server.token())
        self.server.refusals += 1
        self.answer(401, {"error": "invalid_client"})

    def answer(self, status: int, content: dict) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments: object) -> None:
        pass
