// The default rules (the `four-tier` preset) as Swift values. They are for the benchmarks, the simulator and the tests,
// which do not read a configuration. A test checks that these values match four-tier.yaml.

package enum Presets {
    private static let hold: Int64 = 30 * 86_400_000

    /// The preset's two ladders (segmentations) and their rungs (segments). One assigns a tier by value and recency,
    /// and the other assigns a lifecycle stage.
    package static let fourTierLadders: [LadderSource] = [
        LadderSource(
            name: "tier",
            rungs: [
                .init(
                    name: "high_value", labels: ["zh": "高价值", "en": "High value"],
                    rule: "orders(90d) >= 5 && average_order(90d) >= 100"),
                .init(
                    name: "potential", labels: ["zh": "潜力", "en": "Potential"],
                    rule: "recency < 30 || (orders_total == 0 && idle < 30d)"),
                .init(
                    name: "lost", labels: ["zh": "流失", "en": "Lost"],
                    rule: "recency >= 90 || (orders_total == 0 && idle >= 90d)"),
                .init(name: "ordinary", labels: ["zh": "普通", "en": "Ordinary"], rule: nil),
            ], hold: hold),
        LadderSource(
            name: "lifecycle",
            rungs: [
                .init(name: "prospect", labels: ["zh": "潜客", "en": "Prospect"], rule: "orders_total == 0", rank: 4),
                .init(
                    name: "new", labels: ["zh": "新客", "en": "New"], rule: "orders_total == 1 && recency < 30", rank: 2),
                .init(name: "active", labels: ["zh": "活跃", "en": "Active"], rule: "recency < 90", rank: 1),
                .init(name: "dormant", labels: ["zh": "沉睡", "en": "Dormant"], rule: "recency < 180", rank: 3),
                .init(name: "churned", labels: ["zh": "流失", "en": "Churned"], rule: nil, rank: 5),
            ], hold: hold),
    ]

    package static let fourTierWarnings: [WarningSource] = [
        WarningSource(
            name: "slipping", severity: .low,
            rule:
                "activity_trend < 0.5 && recency >= 14 && recency < 90 && typical_gap >= 1d && since_order > 1.5 * typical_gap",
            hold: hold, isOncePerSilence: true),
        WarningSource(
            name: "overdue", severity: .medium,
            rule: "orders_total >= 3 && typical_gap >= 1d && since_order > 14d && since_order > 3 * typical_gap",
            hold: hold),
    ]
}
