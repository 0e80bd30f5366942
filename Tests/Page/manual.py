#!/usr/bin/env python3
"""manual.py BINARY [PICTURES]: checks the rendered manual's links, and reads and searches it in a real cockpit."""
import pathlib
import subprocess
import sys

from exploring import explore
from visit import Place, Visit, expect

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = ("start/shop", "cockpit/views", "reference/configuration", "zh/shop")


def search(visit: Visit, query: str) -> list[str]:
    """Returns the results' addresses within the manual."""
    for text, state in ("", "hidden"), (query, "visible"):
        visit.page.get_by_role("searchbox").fill(text)
        visit.page.wait_for_selector(".results", state=state)
    return visit.page.locator(".results a").evaluate_all("links => links.map(a => a.href.split('/manual/')[1])")


def check_search(visit: Visit) -> None:
    expect(not search(visit, "<b>(nowhere"), "a text that is on no page is found")
    expect(search(visit, "客户订单流失"), "Chinese words without spaces are not found")
    for term in "GDPR", "failover", "high availability", "rollback", "OAuth":
        expect(search(visit, term), f"{term} is not found")
    are_internal = [address.startswith("development/") for address in search(visit, "compact")]
    expect(len(set(are_internal)) == 2 and are_internal == sorted(are_internal), "the users' pages are not first")
    # The repeated search leads to the page that is already open.
    for query in "wait_for_orders", "流失", "Quiet Hours", "Quiet Hours":
        expect(search(visit, query), f"{query} is not found")
        visit.fits()
        visit.page.locator(".results a").first.click()
        visit.page.wait_for_selector("article :target")
        visit.page.wait_for_load_state()
        expect(query.lower() in visit.text("article").lower(), f"{visit.page.url} lacks {query}")


def check(place: Place) -> None:
    manual, requests = f"{place.base}manual/", []
    for theme, width in ("light", 1280), ("dark", 390):
        with Visit(place, theme=theme, width=width) as visit:
            visit.context.on("request", lambda request: requests.append(request.url))
            response = visit.page.goto(manual.removesuffix("/"))
            expect(response.ok and response.url == manual, f"{response.url} says {response.text()[:300]}")
            policy = response.headers["content-security-policy"]
            expect("default-src 'self';" in policy and "unsafe" not in policy, f"the policy is {policy}")
            for name in PAGES:
                visit.page.goto(f"{manual}{name}.html")
                visit.picture(f"manual-{name.replace('/', '-')}-{width}")
                visit.fits()
            visit.usable()
            check_search(visit)
            # The console reports a missing file and a violation of the policy.
            visit.quiet()
    foreign = [url for url in requests if not url.startswith(f"{place.base}manual")]
    expect(not foreign, f"the manual loads {foreign}")


def main() -> None:
    subprocess.run([sys.executable, "-B", ROOT / "scripts/docgen/check_links.py"], check=True)
    pictures = pathlib.Path(sys.argv[2]) if sys.argv[2:] else None
    with explore(sys.argv[1], ROOT / "docs/examples/events.ndjson", pictures=pictures) as place:
        check(place)
    print("the manual passed")


if __name__ == "__main__":
    main()
