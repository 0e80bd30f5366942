"""The preset `adaptive` (docs/rules.md), in the form that configuration.py reads."""


def stage(name, severity, risk, silence, gaps):
    return {"name": name, "severity": severity, "hold": "30d",
            "when": f"orders_total >= 2 && churn_risk >= {risk} || !fitted && typical_gap >= 1d"
                    f" && since_order > {silence} && since_order > {gaps} * typical_gap"}


ADAPTIVE = {
    "ladders": [
        {"name": "tier", "grace": "30d", "margin": "1.25", "hold": "30d", "rungs": [
            {"name": "lost", "rank": 4, "lost": True,
             "when": "recency >= 90 && (!fitted || recency >= 3 * horizon)"
                     " && (orders_total == 1 || since_order >= 1.5 * typical_gap) || orders_total == 0 && idle >= 90d"},
            {"name": "high_value", "rank": 1,
             "when": "spend(365d) > percentile(spend(365d), 80) || !fitted && orders(365d) >= 5"},
            {"name": "potential", "rank": 2,
             "when": "recency < 30 || recency < horizon || orders_total == 0 && idle < 30d"},
            {"name": "ordinary", "rank": 3}]},
        {"name": "lifecycle", "hold": "30d", "rungs": [
            {"name": "prospect", "rank": 4, "when": "orders_total == 0"},
            {"name": "churned", "rank": 5, "lost": True, "when": 'tier == "lost"'},
            {"name": "new", "rank": 2, "when": "orders_total == 1 && recency < 30"},
            {"name": "active", "rank": 1, "when": 'tier == "potential" || recency < 30 || recency < horizon'},
            {"name": "dormant", "rank": 3}]},
    ],
    "warnings": [
        stage("slipping", "low", "(1 + 2 * base_risk) / 3", "14d", 2),
        stage("overdue", "medium", "(1 + base_risk) / 2", "30d", 3),
        stage("leaving", "high", "(3 + base_risk) / 4", "60d", 5),
    ],
}
