"""openapi.py SOCKET CUSTOMER: validates a running cockpit's responses against its OpenAPI description."""
import http.client
import json
import socket
import sys
import typing
import urllib.parse
import warnings

warnings.simplefilter("ignore", DeprecationWarning)  # RefResolver is deprecated, but all jsonschema versions have it
import jsonschema

Json = typing.Any


class LocalConnection(http.client.HTTPConnection):
    """An HTTP connection over a Unix socket."""

    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=60)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)


def request(method: str, path: str, body: str | None) -> tuple[int, str, str]:
    """Returns the response's status, content type and body."""
    connection = LocalConnection(sys.argv[1])
    connection.request(method, path, body)
    response = connection.getresponse()
    media_type = (response.getheader("content-type") or "").split(";")[0]
    return response.status, media_type, response.read().decode("utf-8-sig")


def resolved(item: Json) -> Json:
    """Follows $ref links and returns their target."""
    while "$ref" in item:
        node = document
        for name in item["$ref"].removeprefix("#/").split("/"):
            node = node[name]
        item = node
    return item


def bases(schema: Json) -> list[str]:
    """Returns the names of the schemas to which this one adds properties."""
    parts = schema.get("allOf", [schema] if "properties" in schema else [])
    return [part["$ref"].split("/")[-1] for part in parts if "$ref" in part]


def nested(node: Json) -> list[Json]:
    """Returns every object in a JSON value, including the value itself."""
    if isinstance(node, dict):
        return [node, *nested(list(node.values()))]
    return [each for item in node for each in nested(item)] if isinstance(node, list) else []


def close(schemas: Json) -> None:
    """Makes undocumented fields errors. The published schemas allow them, so that a new field breaks no client."""
    everything = nested(schemas)
    # A base is closed by the schemas that extend it, and RFC 9457 lets a problem have further fields.
    left_open = [schemas[name] for schema in everything for name in bases(schema)] + [schemas["Problem"]]
    for schema in everything:
        if False in (schema.get("additionalProperties"), schema.get("unevaluatedProperties")):
            print(f"a response schema forbids new fields: {json.dumps(schema)[:300]}")
        if "additionalProperties" in schema or any(schema is other for other in left_open):
            continue
        if bases(schema):
            # A customer has a field for each ladder.
            schema["unevaluatedProperties"] = {"type": "string"} if "CustomerFields" in bases(schema) else False
        elif "properties" in schema:
            schema["additionalProperties"] = False


def errors(schema: Json, value: Json) -> list[str]:
    """Returns every schema violation in a value."""
    resolver = jsonschema.RefResolver("", document)
    validator = jsonschema.Draft202012Validator(schema, resolver=resolver)
    return [f"{error.json_path}: {error.message[:300]}" for error in validator.iter_errors(value)]


def check(name: str, operation: Json, status: int, media_type: str, text: str) -> None:
    """Prints how a response differs from its description."""
    responses = operation["responses"]
    content = resolved(responses.get(str(status)) or responses["default"]).get("content", {})
    if media_type not in content:
        if content or text:
            print(f"{name}: {status} has content type '{media_type}', expected one of {sorted(content)}")
        return
    schema = content[media_type]["schema"]
    if media_type.endswith("json") and media_type != "application/x-ndjson":
        found = errors(schema, json.loads(text))
    else:
        line = content[media_type].get("x-line")
        found = [error for part in text.splitlines() if line for error in errors(line, json.loads(part))]
    for error in found[:5]:
        print(f"{name}: {error}")


def main() -> None:
    """Prints each mismatch, and then the number of responses that were checked."""
    count = 0
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            parameters = [resolved(parameter) for parameter in operation.get("parameters", [])]
            url_path = path.replace("{id}", urllib.parse.quote(sys.argv[2], safe=""))
            content = operation.get("requestBody", {}).get("content", {})
            body = next((media_type["example"] for media_type in content.values()), None)
            body = body if body is None or isinstance(body, str) else json.dumps(body)
            queries: list[dict[str, str]] = [{}]
            for parameter in parameters:
                if parameter["in"] != "query":
                    continue
                value = parameter.get("example", parameter["schema"].get("const"))
                # Send each parameter on its own, with a valid and an invalid value.
                queries += [{parameter["name"]: str(each)} for each in (value, "-") if each is not None]
            # These succeed only with two parameters together, or with an id that exists.
            if (method, path) == ("post", "/v1/segments"):
                queries.append({"name": "Regulars", "where": "orders_total > 3"})
            if (method, path) == ("delete", "/v1/segments"):
                queries += [{"id": str(each["id"])} for each in json.loads(request("GET", path, None)[2])["segments"]]
            if (method, path) == ("delete", "/v1/calls"):
                calls = json.loads(request("GET", f"{path}?id=c1", None)[2])["calls"]
                queries += [{"id": "c1", "at": call["at"]} for call in calls]
            documented = 0
            for query in queries:
                target = f"{url_path}?{urllib.parse.urlencode(query)}" if query else url_path
                status, media_type, text = request(method.upper(), target, body)
                check(f"{method} {target}", operation, status, media_type, text)
                documented += str(status) in operation["responses"]
                count += 1
            if documented == 0:
                print(f"{method} {path}: no response has a documented status")
    for path in ("/v1/customers", "/v1/count", "/v1/customers.csv"):
        status, _, text = request("GET", f"{path}?tier=lost", None)
        if status != 400 or "'tier'" not in text:
            print(f"{path}: an unknown filter returned {status}: {text[:300]}")
    print(f"{count} responses")


document: Json = json.loads(request("GET", "/v1/openapi.json", None)[2])
for component in document["components"]["schemas"].values():
    jsonschema.Draft202012Validator.check_schema(component)
close(document["components"]["schemas"])
main()
