"""Makes the stand-in look like the demo, or like a cockpit on files that ended decades ago."""

import re

from customers import MIDNIGHT, instant
from shop import Answer

# The calendar repeats after 28 years, so every shifted date exists.
YEARS = 28
UNTIL = instant(MIDNIGHT - 1)
FILES = ["orders <b>.csv"]
REPORT = "Read 4,212 orders of 571 customers.\n\n  135 rows name no customer: <img src=x onerror=alert(1)>\n"
COLUMNS = {"Buyer": ["customer"], "Note <i>": [], "Price": ["amount"], "Qty": ["quantity"], "Net": []}
READING = {
    "total": "EUR 12345.60 + KWD 30.125",
    "warnings": ["'Net' looks like 'Total' after a discount. If so, pass --amount Net."],
    "doubts": [{"kind": "discount", "column": "Net"}],
    "rivals": [
        {"formula": "Net", "options": "--amount Net", "total": "EUR 9876.50"},
        {"formula": "Net × Qty", "options": "--amount Net --quantity Qty", "total": None},
    ],
    "tables": [{"name": FILES[0], "columns": [{"name": name, "roles": roles} for name, roles in COLUMNS.items()]}],
    "order": {
        "customer_id": "ann",
        "day": "2025-01-14",
        "amount": "EUR 10.00",
        "rows": [{"number": 2, "formula": "Price 5.00 × Qty 2"}],
    },
}


def source(state: str) -> Answer:
    """Returns the `source` object of /v1/session."""
    if state == "files":
        return {"kind": "files", "files": FILES, "until": UNTIL, "report": REPORT, "reading": READING}
    return {"kind": "demo" if state == "demo" else "daemon"}


def shifted(json_text: str, years: int) -> str:
    """Moves every date and every name of a period by a number of years."""
    year = r'(?:(?<=")|(?<=\.\.))(?:19|20)\d\d(?=-\d\d|-Q|")'
    return re.sub(year, lambda found: str(int(found[0]) + years), json_text)
