"""A mock OIDC issuer. It gives one client tokens for its secret, and signs them with a key of its own."""

import base64
import http.server
import json
import pathlib
import re
import subprocess
import threading
import time
import uuid
from collections.abc import Mapping

from processes import ROOT

AUDIENCE = "kafka"


def documented_properties() -> dict[str, object]:
    """Returns Kafka's properties for OIDC as the manual has them."""
    (block,) = (text for text in (ROOT / "docs/operate/secure.md").read_text().split("```") if "method: oidc\n" in text)
    return dict(re.findall(r"(?m)^    ([a-z.]+): (.+)$", block))


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, folder: pathlib.Path, client: str, secret: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.key, self.client = f"http://127.0.0.1:{self.server_address[1]}", folder / "issuer.pem", client
        self.secret = secret
        self.authorization = "Basic " + base64.b64encode(f"{client}:{secret}".encode()).decode()
        self.seconds, self.is_down, self.refusals = 15, False, 0
        self.tokens: list[str] = []
        subprocess.run(["openssl", "genrsa", "-out", self.key, "2048"], check=True, capture_output=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def broker_settings(self) -> dict[str, str]:
        """These suit a listener called SASL_PLAINTEXT. With connections.max.reauth.ms, the broker ends a connection
        whose token has expired."""
        prefix, package = "listener.name.sasl_plaintext.oauthbearer", "org.apache.kafka.common.security.oauthbearer"
        return {
            "sasl.enabled.mechanisms": "OAUTHBEARER", "connections.max.reauth.ms": "3600000",
            f"{prefix}.sasl.jaas.config": f"{package}.OAuthBearerLoginModule required;",
            f"{prefix}.sasl.server.callback.handler.class": f"{package}.OAuthBearerValidatorCallbackHandler",
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.url}/keys", "sasl.oauthbearer.expected.issuer": self.url,
            "sasl.oauthbearer.expected.audience": AUDIENCE, "sasl.oauthbearer.clock.skew.seconds": "0",
        }

    def broker_overrides(self, ports: Mapping[str, int], name: str) -> str:
        """Gives the broker NAME a second listener, on the port NAME-sasl, which asks for this issuer's tokens."""
        plain, sasl, controller = (f"127.0.0.1:{ports[name + suffix]}" for suffix in ("", "-sasl", "-controller"))
        settings = self.broker_settings | {
            "listeners": f"PLAINTEXT://{plain},SASL_PLAINTEXT://{sasl},CONTROLLER://{controller}",
            "advertised.listeners": f"PLAINTEXT://{plain},SASL_PLAINTEXT://{sasl}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        }
        return "\n".join(f"{key}={value}" for key, value in settings.items())

    @property
    def client_properties(self) -> dict[str, object]:
        """These are the manual's, for that listener."""
        return documented_properties() | {
            "security.protocol": "sasl_plaintext", "sasl.oauthbearer.token.endpoint.url": f"{self.url}/token",
            "sasl.oauthbearer.client.secret": self.secret}

    @property
    def java_option(self) -> str:
        return f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.url}/keys"

    def keys(self) -> dict[str, object]:
        output = subprocess.check_output(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"], text=True)
        modulus = encoded(bytes.fromhex(output.strip().removeprefix("Modulus=")))
        return {"keys": [{"kty": "RSA", "kid": "only", "alg": "RS256", "use": "sig", "n": modulus, "e": "AQAB"}]}

    def token(self) -> dict[str, object]:
        now = int(time.time())
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": self.client, "iat": now, "exp": now + self.seconds}
        claims["jti"] = uuid.uuid4().hex
        text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "only"}, claims))
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self.key], input=text.encode())
        token = f"{text}.{encoded(signature)}"
        self.tokens.append(token)
        return {"access_token": token, "token_type": "Bearer", "expires_in": self.seconds}


class Handler(http.server.BaseHTTPRequestHandler):
    server: Issuer

    def do_GET(self) -> None:
        self.answer(200, self.server.keys())

    def do_POST(self) -> None:
        form = self.rfile.read(int(self.headers["Content-Length"])).split(b"&")
        if self.server.is_down:
            return self.answer(503, {"error": "temporarily_unavailable"})
        if self.headers["Authorization"] == self.server.authorization and b"grant_type=client_credentials" in form:
            return self.answer(200, self.server.token())
        self.server.refusals += 1
        self.answer(401, {"error": "invalid_client"})

    def answer(self, status: int, content: Mapping[str, object]) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *arguments: object) -> None:
        pass
