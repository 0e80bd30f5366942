"""Checks the backtest card of the Rules view."""

from visit import Place, Visit, expect


def see_the_backtest(place: Place) -> None:
    """The card loads after the view, and is accessible in both languages."""
    for language, width in (("en-US", 1280), ("zh-CN", 390)):
        with Visit(place, language, width=width) as visit:
            visit.open("rules", ".backtest [aria-busy=false]")
            visit.picture(f"backtest-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_calibration_chart(place: Place) -> None:
    """Each bin with customers has a dot, which lies above the diagonal if more of them churned than predicted."""
    with Visit(place) as visit:
        visit.open("rules", ".backtest circle")
        sides = visit.page.evaluate(
            """() => {
                const box = document.querySelector('.backtest .plot path').getBBox();
                const diagonal = x => box.y + box.height * (1 - (x - box.x) / box.width);
                return [...document.querySelectorAll('.backtest .plot circle')]
                    .map(dot => (dot.cy.baseVal.value < diagonal(dot.cx.baseVal.value) ? '+' : '-')).join('');
            }"""
        )
        expect(sides == "+-++-+-+-", f"the dots lie on the sides {sides}")
        words = visit.text(".backtest")
        for part in ("better than recency alone", "0.812", "2.7 percentage points", "70%", "no past clicks"):
            expect(part in words, f"the card lacks '{part}'")
        expect(visit.page.locator(".backtest .tag").count() == 1, "exactly one result should be an estimate")


def own_backtest_without_good_news(place: Place) -> None:
    """The card says when the model is no better than recency, and when the history is too short."""
    for state, sentence in (("ill", "no better than recency"), ("young", "too short")):
        with Visit(place, state=state) as visit:
            visit.open("rules", ".backtest [aria-busy=false]")
            expect(sentence in visit.text(".backtest"), f"the card lacks '{sentence}'")
            visit.quiet()
