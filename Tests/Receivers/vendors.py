"""The documented rules of each kind of receiver. A judge raises an exception for a request that breaks one.

Each judge first imports its own library, because some take seconds to load."""

import base64
import dataclasses
import datetime
import hmac
import importlib
import json
import re
import time
import types
import urllib.parse
from collections.abc import Callable
from typing import Any

# Tests/BrokerTests/Support/MockReceivers.swift has the same values.
TOKEN, KEY, SITE, CHAT_SECRET = "hush-token", "hush-key", "hush-site", "SEChush-chat"


@dataclasses.dataclass
class Request:
    """A request, and what its judge found in it."""

    target: str
    headers: dict[str, str]
    body: bytes
    secrets: list[str] = dataclasses.field(default_factory=list)
    events: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    profiles: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    text: str = ""

    def query(self, name: str) -> str:
        return urllib.parse.parse_qs(urllib.parse.urlsplit(self.target).query)[name][0]

    @property
    def path(self) -> str:
        return urllib.parse.urlsplit(self.target).path.rstrip("/")

    def parse(self, path: str, limit: int, content_type: str = "application/json") -> Any:
        require(self.path == path, f"the path is not {path}")
        require(self.headers["content-type"].split(";")[0] == content_type, f"the body is not {content_type}")
        require(len(self.body) <= limit, f"the body has more than {limit} bytes")
        return json.loads(self.body.decode())

    def add_event(self, customer: str, event_id: str, when: str | int, content: Any) -> None:
        require(isinstance(customer, str) and customer, "an event has no customer")
        if isinstance(when, str):
            when = int(datetime.datetime.fromisoformat(when).timestamp())
        self.events.append({"customer": customer, "id": event_id, "second": when, "body": json.dumps(content)})

    def add_profile(self, customer: str, properties: dict[str, Any]) -> None:
        require(isinstance(customer, str) and customer, "a profile has no customer")
        tags = {name.removeprefix("rfm_tag_"): has for name, has in properties.items() if name.startswith("rfm_tag_")}
        self.profiles.append({"customer": customer, "tier": properties.get("rfm_tier"), "tags": tags})


def require(condition: object, rule: str) -> None:
    if not condition:
        raise ValueError(rule)


def identity(members: dict[str, Any], default: str) -> str:
    """Returns the customer's only identifier, which is the vendor's default one or an e-mail address."""
    require((default in members) != ("email" in members), "not exactly one identifier")
    require("@" in members.get("email", "@"), "email is not an address")
    return members.get("email") or members[default]


def basic(user: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def webhook(request: Request) -> None:
    import standardwebhooks

    event = request.parse(f"/hook/{TOKEN}", 20_000)
    require(len(request.headers["webhook-signature"].split(" ")) == len(request.secrets), "one signature per secret")
    for secret in request.secrets:
        standardwebhooks.Webhook(secret).verify(request.body, request.headers)
    require(request.headers["webhook-id"] == event["id"] and "." not in event["id"], "webhook-id is not the event's id")
    request.add_event(event["data"].get("customer_id", event["subject"]), event["id"], event["time"], None)
    request.events[-1]["body"] = request.body.decode()


def chat_text(request: Request, text: str, limit: int, markup: str) -> None:
    require(0 < len(text.encode()) <= limit, f"the text is empty or has more than {limit} bytes")
    require(not re.search(markup, text), "the text has a mention or markup")
    require(not re.search("[\x00-\x09\x0b-\x1f\x7f\u202a-\u202e\u2066-\u2069]", text), "control characters")
    request.text += text + "\n"


def dingtalk_signature(secret: str, milliseconds: int) -> str:
    """Returns Apprise's URL-encoded signature for a time."""
    from unittest import mock

    from apprise.plugins import dingtalk as plugin

    with mock.patch.object(plugin, "time", types.SimpleNamespace(time=lambda: milliseconds / 1000)):
        return plugin.NotifyDingTalk.get_signature(types.SimpleNamespace(secret=secret))[1]


def dingtalk(request: Request) -> None:
    importlib.import_module("apprise.plugins.dingtalk")
    body, milliseconds = request.parse("/robot/send", 20_000), int(request.query("timestamp"))
    require(request.query("access_token") == TOKEN, "wrong token")
    require(abs(milliseconds / 1000 - time.time()) <= 3600, "the timestamp is more than an hour off")
    expected = urllib.parse.unquote(dingtalk_signature(CHAT_SECRET, milliseconds))
    require(request.query("sign") == expected, "wrong signature")
    require(body["msgtype"] == "text" and not any(body.get("at", {}).values()), "not plain text without mentions")
    chat_text(request, body["text"]["content"], 20_000, "[<@]")


def wecom(request: Request) -> None:
    body = request.parse("/cgi-bin/webhook/send", 20_000)
    require(request.query("key") == TOKEN, "wrong key")
    mentions = body["text"].get("mentioned_list") or body["text"].get("mentioned_mobile_list")
    require(body["msgtype"] == "text" and not mentions, "not plain text without mentions")
    chat_text(request, body["text"]["content"], 2_048, "[<@]")


def feishu_signature(secret: str, seconds: str) -> str:
    return base64.b64encode(hmac.digest(f"{seconds}\n{secret}".encode(), b"", "sha256")).decode()


def feishu(request: Request) -> None:
    body = request.parse(f"/open-apis/bot/v2/hook/{TOKEN}", 20_000)
    require(abs(int(body["timestamp"]) - time.time()) <= 3600, "the timestamp is more than an hour off")
    require(body["sign"] == feishu_signature(CHAT_SECRET, body["timestamp"]), "wrong signature")
    require(body["msg_type"] == "text", "not plain text")
    chat_text(request, body["content"]["text"], 20_000, "[<@]")


def slack(request: Request) -> None:
    from slack_sdk.models.blocks import Block

    body = request.parse(f"/services/{TOKEN}", 200_000)
    chat_text(request, body["text"], 40_000, "<[!@#]")
    require(len(body.get("blocks", [])) <= 50, "more than 50 blocks")
    for block in body.get("blocks", []):
        Block.parse(block).to_dict()
        for part in [block["text"]] if "text" in block else block.get("elements", []):
            if isinstance(part.get("text"), str):
                chat_text(request, part["text"], 12_000, "<[!@#]")


def klaviyo(request: Request) -> None:
    from openapi_client.models.event_create_query_v2 import EventCreateQueryV2
    from openapi_client.models.events_bulk_create_job import EventsBulkCreateJob
    from openapi_client.models.profile_import_job_create_query import ProfileImportJobCreateQuery

    require(request.headers["authorization"] == f"Klaviyo-API-Key {KEY}", "wrong key")
    datetime.date.fromisoformat(request.headers["revision"])
    if request.path == "/api/profile-bulk-import-jobs":
        body = request.parse(request.path, 5_000_000, "application/vnd.api+json")
        ProfileImportJobCreateQuery.from_dict(body)
        profiles = body["data"]["attributes"]["profiles"]["data"]
        require(0 < len(profiles) <= 10_000, "no profiles, or more than 10,000")
        for profile in profiles:
            request.add_profile(identity(profile["attributes"], "external_id"), profile["attributes"]["properties"])
        return
    if request.path == "/api/events":
        body = request.parse(request.path, 5_000_000, "application/vnd.api+json")
        EventCreateQueryV2.from_dict(body)
        items = [(body["data"], [body["data"]])]
    else:
        body = request.parse("/api/event-bulk-create-jobs", 5_000_000, "application/vnd.api+json")
        EventsBulkCreateJob.from_dict(body)
        entries = body["data"]["attributes"]["events-bulk-create"]["data"]
        items = [(entry, entry["attributes"]["events"]["data"]) for entry in entries]
    for item, events in items:
        profile = item["attributes"].pop("profile")["data"]["attributes"]
        if profile.get("properties"):
            request.add_profile(identity(profile, "external_id"), profile["properties"])
        for event in (each["attributes"] for each in events):
            require(len(event["metric"]["data"]["attributes"]["name"]) < 128, "the metric's name is too long")
            require(len(event["properties"]) <= 400, "more than 400 properties")
            # Klaviyo's own schema lets a misspelt unique_id pass.
            request.add_event(identity(profile, "external_id"), event["unique_id"], event["time"], event)
    require(0 < len(request.events) <= 1_000, "no events, or more than 1,000")


CUSTOMERIO_OPERATION = {
    "type": "object",
    "required": ["type", "action", "identifiers"],
    "additionalProperties": False,
    "properties": {
        "type": {"const": "person"},
        "action": {"enum": ["event", "identify"]},
        "identifiers": {
            "type": "object", "minProperties": 1, "maxProperties": 1,
            "propertyNames": {"enum": ["id", "email", "cio_id"]}, "additionalProperties": {"type": "string"},
        },
        "id": {"type": "string", "pattern": "^[0-7][0-9A-HJKMNP-TV-Z]{25}$"},
        "name": {"type": "string", "minLength": 1},
        "timestamp": {"type": "integer"},
        "attributes": {"type": "object"},
    },
    "if": {"properties": {"action": {"const": "event"}}},
    "then": {"required": ["id", "name", "timestamp"]},
}


def customerio(request: Request) -> None:
    import jsonschema

    require(request.headers["authorization"] == basic(SITE, KEY), "wrong site id or key")
    validator = jsonschema.Draft202012Validator(CUSTOMERIO_OPERATION)
    for item in request.parse("/api/v2/batch", 500_000)["batch"]:
        validator.validate(item)
        require(len(json.dumps(item, ensure_ascii=False).encode()) <= 32_000, "an operation is above 32 kB")
        if item["action"] == "event":
            request.add_event(identity(item["identifiers"], "id"), item["id"], item["timestamp"], item)
        else:
            request.add_profile(identity(item["identifiers"], "id"), item["attributes"])


def segment(request: Request) -> None:
    require(request.headers["authorization"] == basic(KEY, ""), "wrong write key")
    for item in request.parse("/v1/batch", 500_000)["batch"]:
        require(0 < len(item["messageId"]) <= 100, "messageId is empty or has more than 100 characters")
        require(len(json.dumps(item, ensure_ascii=False).encode()) <= 32_000, "a call is above 32 kB")
        if item["type"] == "identify":
            request.add_profile(item["userId"], item["traits"])
        else:
            require(item["type"] == "track" and item["event"], "neither identify nor a named track")
            request.add_event(item["userId"], item["messageId"], item["timestamp"], item)


def braze(request: Request) -> None:
    require(request.headers["authorization"] == f"Bearer {KEY}", "wrong key")
    body = request.parse("/users/track", 4_000_000)
    events, profiles = body.get("events", []), body.get("attributes", [])
    require(0 < len(events) + len(profiles) <= 75, "no objects, or more than 75")
    for event in events:
        require(event["name"], "an event has no name")
        require(not {"time", "event_name"} & set(event.get("properties", {})), "a property has a reserved name")
        request.add_event(identity(event, "external_id"), "", event["time"], event)
    for profile in profiles:
        request.add_profile(identity(profile, "external_id"), profile)


LISTMONK_KEYS = {
    "subscriber_mode", "subscriber_emails", "template_id", "from_email", "subject", "data", "headers", "messenger",
    "content_type", "altbody",
}


def listmonk(request: Request) -> None:
    """The transactional API of listmonk 6, on a server that has no subscribers."""
    require(request.headers["authorization"] == f"token rfmd:{KEY}", "wrong user or token")
    body = request.parse("/api/tx", 20_000)
    require(body.keys() <= LISTMONK_KEYS, "an unknown key")
    require(type(body["template_id"]) is int, "template_id is not an integer")
    require(body.get("subscriber_mode") in ("external", "fallback"), "the recipient is not a subscriber")
    require(isinstance(body.get("data", {}), dict), "data is not an object")
    require(all(isinstance(header, dict) for header in body.get("headers", [])), "headers is not a list of objects")
    require(isinstance(body["subscriber_emails"], list) and body["subscriber_emails"], "no list of recipients")
    for address in body["subscriber_emails"]:
        require(re.fullmatch(r"[^@\s]+@[^@\s]+", address), "a recipient is not an address")
        request.add_event(address, "", 0, body)


TELNYX_KEYS = {
    "to", "from", "text", "messaging_profile_id", "type", "subject", "media_urls", "auto_detect", "send_at",
    "use_profile_webhooks", "webhook_url", "webhook_failover_url",
}


def telnyx(request: Request) -> None:
    """An SMS from a phone number, through version 2 of Telnyx's API."""
    require(request.headers["authorization"] == f"Bearer {KEY}", "wrong key")
    body = request.parse("/v2/messages", 20_000)
    require(body.keys() <= TELNYX_KEYS, "an unknown key")
    for key in "to", "from":
        require(re.fullmatch(r"\+[1-9][0-9]{6,14}", body[key]), f"'{key}' is not in the E.164 form")
    require(isinstance(body["text"], str) and body["text"], "no text")
    request.add_event(body["to"], "", 0, body)


@dataclasses.dataclass
class Vendor:
    """A judge, the vendor's responses, and its rates as (requests, seconds)."""

    judge: Callable[[Request], None]
    success: tuple[int, str]
    busy: tuple[int, str] = (503, "busy")
    rates: tuple[tuple[int, int], ...] = ()


OK, BUSY = (200, '{"errcode":0,"errmsg":"ok"}'), (200, '{"errcode":-1,"errmsg":"system busy"}')
VENDORS = {
    "webhook": Vendor(webhook, (204, "")),
    "dingtalk": Vendor(dingtalk, OK, BUSY, ((20, 60),)),
    "wecom": Vendor(wecom, OK, BUSY, ((20, 60),)),
    "feishu": Vendor(feishu, (200, '{"code":0}'), (200, '{"code":11232,"msg":"limited"}'), ((100, 60), (5, 1))),
    # Slack allows one message a second, and short bursts.
    "slack": Vendor(slack, (200, "ok"), rates=((5, 4),)),
    "klaviyo": Vendor(klaviyo, (202, ""), rates=((10, 1), (150, 60))),
    "customerio": Vendor(customerio, (200, "{}"), rates=((3_000, 3),)),
    "segment": Vendor(segment, (200, '{"success":true}')),
    "braze": Vendor(braze, (201, '{"message":"success"}'), rates=((3_000, 3),)),
    "listmonk": Vendor(listmonk, (200, '{"data":true}')),
    "telnyx": Vendor(telnyx, (200, '{"data":{"record_type":"message"}}')),
}
