"""Stands in for Amazon MSK as far as the sign-in, on loopback. It prints its port, and then its verdict on each token.

A token is a presigned URL, which this checks by AWS's Signature Version 4 against the secret key in the arguments."""

import base64
import hashlib
import hmac
import socketserver
import struct
import sys
import urllib.parse

METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 3, 17, 18, 36
UNSUPPORTED_VERSION = 35


def is_signed(token: str, secret_key: str) -> bool:
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(urllib.parse.parse_qsl(url.query))
    signature, scope = query.pop("X-Amz-Signature"), query["X-Amz-Credential"].split("/")[1:]
    # The signer adds this after it has signed.
    del query["User-Agent"]
    signed_query = urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote)
    request = f"GET\n/\n{signed_query}\nhost:{url.netloc}\n\nhost\n{hashlib.sha256().hexdigest()}"
    text = f"AWS4-HMAC-SHA256\n{query['X-Amz-Date']}\n{'/'.join(scope)}\n{hashlib.sha256(request.encode()).hexdigest()}"
    key = f"AWS4{secret_key}".encode()
    for part in [*scope, text]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == signature and query["Action"] == "kafka-cluster:Connect"


class Broker(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        while size := self.rfile.read(4):
            request = self.rfile.read(int.from_bytes(size, "big"))
            key, version = struct.unpack_from(">hh", request)
            if key == API_VERSIONS:
                versions = [(METADATA, 0, 4), (SASL_HANDSHAKE, 0, 1), (API_VERSIONS, 0, 0), (SASL_AUTHENTICATE, 0, 0)]
                response = struct.pack(">hi", UNSUPPORTED_VERSION if version else 0, len(versions))
                response += b"".join(struct.pack(">hhh", *each) for each in versions)
            elif key == SASL_HANDSHAKE:
                response = struct.pack(">hih11s", 0, 1, 11, b"OAUTHBEARER")
            else:
                token = request.partition(b"auth=Bearer ")[2].partition(b"\x01")[0].decode()
                print("accepted" if is_signed(token, sys.argv[1]) else "refused", flush=True)
                return
            self.wfile.write(struct.pack(">i", len(response) + 4) + request[4:8] + response)


with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Broker) as server:
    print(server.server_address[1], flush=True)
    server.serve_forever()
