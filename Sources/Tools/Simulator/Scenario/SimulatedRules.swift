// The rule sets of simulated runs. Each has warnings and ladders. A ladder is a segmentation, and its rungs are the
// segments. Periods are in days for the event clock and in seconds for the wall clock, so that inactivity triggers
// events within a run.
import Codec
import Engine
import Model
import Rules

enum SimulatedRules {
    private static let second: Int64 = 1_000

    static func version(_ number: Int, _ options: Options) -> Version {
        var (ladders, warnings) = options.isEventClock ? rulesInDays(number) : rulesInSeconds(number)
        if options.hasFits { addFittedRules(number, options, &ladders, &warnings) }
        var money = MoneyRules(
            currency: "CNY", exponent: 2, rates: ["USD": .init(rate: Decimal(coefficient: 71, scale: 1), exponent: 2)])
        if options.hasIdentity || options.hasRestores {
            money.rates["EUR"] = .init(rate: Decimal(coefficient: 8, scale: 0), exponent: 2)
        }
        let day = CivilTime.millisecondsPerDay
        var mappings = options.topics(number).map { Mapping.native(topic: $0) }
        for index in mappings.indices where index % 2 == 1 && !options.hasRestores {
            mappings[index].addsToOrder = true
            mappings[index].clickDeduplicationMilliseconds = 5 * second
        }
        var version = Version(
            engineNumber: Engine.revision, ladders: ladders, warnings: warnings,
            halfLives: options.isEventClock ? [7 * day, 28 * day] : [2 * second, 8 * second], zone: .utc,
            clockMode: options.isEventClock ? .event : .wall, maxFuture: 600 * second, limits: options.limits[number],
            money: money, mappings: mappings)
        (version.mergesCustomers, version.erasesCustomers) = (options.hasIdentity, options.hasIdentity)
        version.writesProfiles = options.profileRules.contains(number)
        if options.hasVisitors && number != 2 {
            let keep = Int64(3 - 2 * number) * (options.isEventClock ? 20 * day : second)
            version.visitors = VisitorPolicy(keep: keep, clears: number == 1)
            for index in mappings.indices { version.mappings[index].anonymous = .pointers(["/anonymous"]) }
        }
        if options.hasPortraits {
            SimulatedPortraits.add(to: &version, number: number, options)
            SimulatedPlaybooks.add(to: &version, number: number)
        }
        return version
    }

    /// Adds a grace period and a margin for downgrades to rule sets 0 and 1, along with rules that read different parts
    /// of a fit. A fit is a set of parameters estimated from the order history. Rule set 2 is left unchanged, so that a
    /// rules change can also introduce or remove the need for a fit.
    private static func addFittedRules(
        _ number: Int, _ options: Options, _ ladders: inout [LadderSource], _ warnings: inout [WarningSource]
    ) {
        if number == 2 { return }
        let grace = options.isEventClock ? 10 * CivilTime.millisecondsPerDay : 2 * second
        (ladders[0].grace, ladders[0].margin) = (grace, 1_250)
        let top = number == 0 ? "spend_total > percentile(spend_total, 80)" : "m_score >= 4 || value_score > 70"
        let rungs: [LadderSource.Rung] = [
            .init(name: "top", rule: top), .init(name: "safe", rule: "churn_risk < 0.6 || !fitted && idle < 3s"),
            .init(name: "frequent", rule: "orders(90d) > mean(orders(90d))"), .init(name: "rest", rule: nil),
        ]
        ladders.append(LadderSource(name: "worth", rungs: rungs, grace: number == 0 ? grace : 0, margin: 1_100))
        let rule =
            options.isEventClock
            ? "churn_risk >= (1 + 2 * base_risk) / 3 || since_order > 3 * usual_gap" : "churn_risk >= 0.4 && idle > 2s"
        warnings.append(WarningSource(name: "at_risk", severity: .high, rule: rule, cooldown: second))
    }

    private static func rulesInDays(_ number: Int) -> ([LadderSource], [WarningSource]) {
        switch number {
        case 0: return (Presets.fourTierLadders, Presets.fourTierWarnings)
        case 1:
            let value = LadderSource(
                name: "value", rungs: [.init(name: "big", rule: "spend_total >= 500"), .init(name: "small", rule: nil)])
            return (Presets.fourTierLadders + [value], [Presets.fourTierWarnings[1]])
        default:
            return (
                [Presets.fourTierLadders[1]],
                [
                    WarningSource(
                        name: "silent", severity: .high, rule: "idle > 20d", cooldown: 10 * CivilTime.millisecondsPerDay
                    ),
                    Presets.fourTierWarnings[0],
                ]
            )
        }
    }

    private static func rulesInSeconds(_ number: Int) -> ([LadderSource], [WarningSource]) {
        let tier = LadderSource(
            name: "tier",
            rungs: [
                .init(name: "high_value", rule: "orders(90d) >= 3 && average_order(90d) >= 100"),
                .init(name: "potential", rule: number == 1 ? "idle < 2s" : "idle < 4s"),
                .init(name: "lost", rule: "idle >= 7s"),
                .init(name: "ordinary", rule: nil),
            ], hold: number == 1 ? 0 : 6 * second)
        let lifecycle = LadderSource(
            name: "lifecycle",
            rungs: [
                .init(name: "prospect", rule: "orders_total == 0"),
                .init(name: "new", rule: "orders_total == 1 && since_order < 5s"),
                .init(name: "active", rule: "recency < 1 && since_order < 6s"), .init(name: "churned", rule: nil),
            ])
        let slipping = WarningSource(
            name: "slipping", severity: .low, rule: "activity_trend < 0.5 && orders_total >= 1", cooldown: 3 * second,
            isOncePerSilence: true)
        let overdue = WarningSource(
            name: "overdue", severity: .medium, rule: "since_order > 3 * typical_gap && orders_total >= 3",
            cooldown: 5 * second, hold: 4 * second)
        let silent = WarningSource(
            name: "silent", severity: .high, rule: number == 2 ? "idle > 3s && tier != \"lost\"" : "idle > 5s",
            cooldown: 4 * second)
        switch number {
        case 0: return ([tier, lifecycle], [slipping, overdue, silent])
        case 1:
            let value = LadderSource(
                name: "value", rungs: [.init(name: "big", rule: "spend_total >= 500"), .init(name: "small", rule: nil)])
            return ([tier, value], [overdue, silent])
        default: return ([lifecycle, tier], [silent])
        }
    }
}
