"""Checks the backtest card of the Rules view."""

from see_risks import Answer, alter
from visit import Place, Visit, expect


def open_backtest(visit: Visit) -> None:
    visit.open("rules").page.wait_for_selector(".backtest [aria-busy=false]", state="attached")
    visit.page.click(".backtest > summary")


def see_the_backtest(place: Place) -> None:
    """The card loads after the view, and is accessible in both languages."""
    for language, width in (("en-US", 1280), ("zh-CN", 390)):
        with Visit(place, language, width=width) as visit:
            open_backtest(visit)
            visit.picture(f"backtest-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_backtest_in_plain_words(place: Place) -> None:
    """The card has the verdicts and their figures."""
    with Visit(place) as visit:
        open_backtest(visit)
        words = " ".join(visit.text(".backtest").split())
        for part in ("better than recency alone", "70%", "41%", "58%", "early for 66%", "reached 75%", "reached 62%"):
            expect(part in words, f"the card lacks '{part}'")
        for part in ("2.7 percentage", "4.4 points", "7,216", "6,310", "past clicks are not kept"):
            expect(part in words, f"the card lacks '{part}'")
        for jargon in ("AUC", "Brier", "lost"):
            expect(jargon not in words, f"the backtest says '{jargon}'")
        expect(visit.page.locator(".backtest .tag").count() == 1, "exactly one result should be an estimate")


def own_backtest_explains_recall_without_raises(place: Place) -> None:
    """A warning can reach those who left without being raised in the tested period."""
    with Visit(place) as visit:
        alter(visit, "backtest", lambda x: x["warnings"][0].update(raised=0, early_recall=0.2))
        open_backtest(visit)
        expect("before or after the tested period" in visit.text(".backtest"), "the recall is not explained")


def own_backtest_without_good_news(place: Place) -> None:
    """The card says when the model is no better than recency, and when the history is too short."""
    for state, sentence in (("ill", "no better than recency"), ("young", "too short")):
        with Visit(place, state=state) as visit:
            open_backtest(visit)
            expect(sentence in visit.text(".backtest"), f"the card lacks '{sentence}'")
            visit.quiet()


def own_backtest_that_long_lost_customers_flatter(place: Place) -> None:
    """The card judges the model by last year's buyers too, and names what is wrong with the warnings."""

    def spoil(answer: Answer) -> None:
        answer["last_year"]["better_than_guessing"] = False
        answer["any_warning"]["mostly_late"] = True
        answer["warnings"][0]["better_than_baseline"] = False

    with Visit(place) as visit:
        alter(visit, "backtest", spoil)
        visit.open("rules", ".backtest[open] [aria-busy=false]")
        words = visit.text(".backtest")
        for part in ("no better than guessing", "too late or not at all", "no better than picking"):
            expect(words.count(part) == 1, f"the card should say '{part}' once")
        expect("better than recency" not in words, "the card praises the model")


def own_backtest_may_take_a_minute(place: Place) -> None:
    """The page waits longer for a backtest than for other responses."""
    with Visit(place) as visit:
        visit.page.add_init_script("""
            const send = fetch;
            AbortSignal.timeout = ms => Object.assign(new AbortController().signal, { ms });
            window.fetch = (url, options) =>
              url === 'v1/backtest' && options.signal.ms < 60000 ? Promise.reject('timed out') : send(url, options);
        """)
        open_backtest(visit)
        expect("Precision" in visit.text(".backtest"), "the page gave up on the backtest")
