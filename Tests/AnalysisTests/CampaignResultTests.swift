// Tests a campaign's uplift, profit and verdict. The expected numbers were computed from each customer's values in
// Python.
//
// An arm is a variant of a campaign, and the holdout is its control group. A playbook is an automated campaign, and a
// rung is a customer segment.
import Analysis
import Glibc
import Model
import TestSupport
import Testing

/// Returns a group in which `buyers` customers have each placed one order of 50.00.
private func group(_ customers: Int, buyers: Int, rung: String = "") -> CampaignGroup {
    var group = CampaignGroup()
    group.entered = customers
    for index in 0..<customers {
        group.outcomes[rung, default: OutcomeSums()].add(
            orders: index < buyers ? 1 : 0, spend: index < buyers ? 5_000 : 0)
    }
    return group
}

private func campaign(_ groups: [String: CampaignGroup], shares: [String: Double] = [:]) -> Campaign {
    var campaign = Campaign(name: "test", kind: .playbook, window: 30 * CivilTime.millisecondsPerDay)
    (campaign.groups, campaign.shares) = (groups, shares)
    return campaign
}

private func matches(_ uplift: CampaignResult.Uplift?, _ low: Double, _ high: Double, within: Double) -> Bool {
    guard let uplift, let interval = uplift.interval else { return false }
    return abs(interval.lowerBound - low) < within && abs(interval.upperBound - high) < within
        && abs(uplift.value - (low + high) / 2) < within
}

@Suite struct CampaignResultTests {
    private let holdout = group(1_000, buyers: 100)

    @Test func profitAccountsForTheMarginAndBothCosts() throws {
        var mail = group(950, buyers: 150)
        for _ in 0..<50 { mail.outcomes["", default: OutcomeSums()].add(orders: 2, spend: 12_000) }
        var test = campaign(["holdout": holdout, "mail": mail])
        test.economics.margin = 0.4
        test.economics.costs["mail"] = .init(perCustomer: 5, perOrder: 200)
        test.economics.defaultCosts = .init(perCustomer: 999)
        let result = CampaignResult(test)
        let arm = try #require(result.arms.first)
        #expect(matches(arm.conversionUplift, 0.050584, 0.149416, within: 1e-6))
        #expect(matches(arm.revenueUplift, 516.6342, 1_183.3658, within: 1e-3))
        #expect(matches(arm.profit, 161.0101, 408.9899, within: 1e-3))
        #expect(arm.cost == 55_000)
        #expect(abs(try #require(arm.totalProfit) - 285_000) < 1e-3)
        #expect(abs(try #require(arm.roi) - 285.0 / 55) < 1e-6)
        #expect(result.verdict == .pays && result.customersNeeded == nil)
    }

    @Test func campaignPaysIfAnyArmPaysAndLosesOnlyIfAllLose() {
        func verdicts(_ a: Int, _ b: Int) -> [CampaignResult.Verdict?] {
            let result = CampaignResult(
                campaign(["holdout": holdout, "a": group(1_000, buyers: a), "b": group(1_000, buyers: b)]))
            return [result.verdict] + result.arms.map(\.verdict)
        }
        #expect(verdicts(200, 40) == [.pays, .pays, .costs])
        #expect(verdicts(105, 40) == [.tooEarly, .tooEarly, .costs])
        #expect(verdicts(40, 40) == [.costs, .costs, .costs])
    }

    private func result(_ buyers: Int, against held: Int, of size: Int = 1_000, times: Int = 1) -> CampaignResult {
        let holdout = group(size * times, buyers: held * times)
        return CampaignResult(campaign(["holdout": holdout, "a": group(1_000 * times, buyers: buyers * times)]))
    }

    @Test func aGroupWithFewBuyersDoesNotPreventAVerdict() {
        #expect(result(150, against: 0).verdict == .pays && result(150, against: 3).verdict == .pays)
        #expect(result(0, against: 150).verdict == .costs)
        #expect(matches(result(150, against: 0).arms[0].conversionUplift, 0.1133, 0.1867, within: 1e-4))
        // At a conversion of 15%, one in 26 holdouts of this size has no buyer.
        #expect(result(150, against: 0, of: 20).verdict == .tooEarly)
        #expect(result(9, against: 0).arms[0].profit?.interval == nil)
        #expect(result(0, against: 0).verdict == .tooEarly && result(0, against: 0).customersNeeded == nil)
    }

    @Test func theCustomersNeededDoNotWaitForTheHoldoutToBuy() throws {
        #expect((6_000...8_000).contains(try #require(result(5, against: 0).customersNeeded)))
        #expect(result(5, against: 0, times: 5).verdict == .pays)
    }

    /// Buyers arrive one at a time, one for each 100 customers, and the result is checked after each.
    @Test(arguments: [(0.5, 1.0), (0.1, 1), (0.02, 1), (0.5, 10), (0.1, 5), (0.1, 0.2)])
    func intervalsStayValidWithFewBuyers(heldOut: Double, lift: Double) {
        let weight = heldOut + (1 - heldOut) * lift
        var random = RandomSource(seed: 2)
        func moments(_ customers: Double, _ buyers: Int) -> Experiment.Moments {
            .init(count: Int(customers.rounded()), buyers: buyers, sum: Double(buyers), sumOfSquares: Double(buyers))
        }
        let misses = (0..<400).count { _ in
            var held = 0
            return (1...100).contains { buyers in
                if Double(random.next() >> 11) * 0x1p-53 < heldOut / weight { held += 1 }
                let customers = Double(buyers) * 100
                let interval = Experiment.interval(
                    arm: moments(customers * (1 - heldOut), buyers - held), holdout: moments(customers * heldOut, held),
                    alpha: 0.05)
                return interval?.contains(0.01 * (lift - 1) / weight) == false
            }
        }
        #expect(misses <= 20)
    }

    @Test func anInconclusiveResultReportsTheCustomersNeeded() throws {
        let result = CampaignResult(campaign(["holdout": holdout, "a": group(1_000, buyers: 120)]))
        #expect(result.verdict == .tooEarly && result.customersNeeded == 13_197)
        #expect(abs(try #require(result.detectableLift) - 0.593486) < 1e-5)
        #expect(CampaignResult(campaign(["holdout": holdout, "a": holdout])).customersNeeded == nil)
    }

    @Test func theOutlookSaysWhenWaitingWillNotHelp() {
        var promising = campaign(["holdout": holdout, "a": group(1_000, buyers: 120)])
        #expect(CampaignResult(promising).outlook == nil)
        // At 2,000 entries a year, the 13,197 that it needs are out of reach.
        (promising.firstEntryAt, promising.lastEntryAt) = (0, 365 * CivilTime.millisecondsPerDay)
        #expect(CampaignResult(promising).outlook == .inconclusive)
        // Equal groups rule out a useful effect only if they are large.
        #expect(CampaignResult(campaign(["holdout": holdout, "a": holdout])).outlook == .inconclusive)
        let large = group(20_000, buyers: 10_000)
        let useless = CampaignResult(campaign(["holdout": large, "a": large]))
        #expect(useless.verdict == .tooEarly && useless.outlook == .noUsefulEffect)
        let mixed = CampaignResult(campaign(["holdout": large, "a": large, "b": group(100, buyers: 55)]))
        #expect(mixed.arms[0].outlook == .noUsefulEffect && mixed.outlook != .noUsefulEffect)
    }

    @Test func detectableLiftAgreesWithTheSampleSizeFormula() throws {
        for (customers, holdout, conversion) in [(31_200, 0.5, 0.05), (80_800, 0.1, 0.05), (16_900, 0.1, 0.2)] {
            let lift = Experiment.detectableLift(customers: customers, holdout: holdout, conversion: conversion)
            #expect(abs(try #require(lift) - 0.2) < 0.001)
        }
        #expect(Experiment.detectableLift(customers: 4, holdout: 0.5, conversion: 0.5) == nil)
        #expect(Experiment.detectableLift(customers: 5_000, holdout: 0, conversion: 0.1) == nil)
        #expect(Experiment.detectableLift(customers: 5_000, holdout: 0.5, conversion: 0) == nil)
    }

    @Test func sampleRatioMismatchInvalidatesACampaign() {
        func result(heldOut: Int) -> CampaignResult {
            let groups = ["holdout": group(heldOut, buyers: 100), "a": group(10_000 - heldOut, buyers: 2_000)]
            return CampaignResult(campaign(groups, shares: ["holdout": 0.2, "a": 0.8]))
        }
        // The planned holdout has 2,000 customers. A deviation of up to 169 customers can be due to chance.
        #expect(result(heldOut: 1_835).verdict == .pays)
        let broken = result(heldOut: 1_825)
        #expect(broken.verdict == .broken && broken.problem == .sampleRatio && broken.arms[0].verdict == .broken)
    }

    @Test func undeliveredActionsInvalidateAPlaybook() {
        func problem(delivered: Int?, of entries: Int = 1_000, kind: Campaign.Kind = .playbook) -> CampaignResult
            .Problem?
        {
            var test = campaign(["holdout": holdout, "a": group(entries, buyers: 20)])
            (test.groups["a", default: CampaignGroup()].delivered, test.kind) = (delivered, kind)
            return CampaignResult(test).problem
        }
        #expect(problem(delivered: 49) == .notDelivered)
        #expect(problem(delivered: 51) == nil && problem(delivered: nil) == nil)
        #expect(problem(delivered: 0, of: 99) == nil && problem(delivered: 0, kind: .external) == nil)
    }

    @Test func withoutAHoldoutThereIsNoVerdictAndNoInterval() throws {
        var mail = group(1_000, buyers: 200, rung: "gold")
        mail.before = try #require(holdout.outcomes[""])
        let result = CampaignResult(campaign(["mail": mail]))
        #expect(result.comparison == .beforeAfter && result.verdict == nil && result.byRung.isEmpty)
        #expect(result.baseline.conversion == 0.1 && result.arms[0].verdict == nil)
        #expect(result.arms[0].revenueUplift?.value == 500 && result.arms[0].revenueUplift?.interval == nil)
    }

    @Test func aPlaybookWithoutEntriesIsTooEarlyToJudge() {
        let result = CampaignResult(campaign([:], shares: ["holdout": 0.2, "a": 0.8]))
        #expect(result.verdict == .tooEarly && result.customersNeeded == nil && result.detectableLift == nil)
        #expect(result.arms.count == 1 && result.arms[0].profit == nil && result.baseline.conversion == nil)
    }

    @Test func eachRungIsComparedWithItsOwnHoldout() {
        var (mail, held) = (group(1_000, buyers: 200, rung: "gold"), group(1_000, buyers: 100, rung: "gold"))
        mail.outcomes[""] = group(100, buyers: 10).outcomes[""]
        held.outcomes[""] = group(100, buyers: 30).outcomes[""]
        let result = CampaignResult(campaign(["holdout": held, "mail": mail]))
        #expect(result.byRung.map(\.name) == ["gold", nil])
        #expect(result.byRung.map { $0.arms[0].revenueUplift?.value } == [500, -1_000])
        #expect(result.byRung.allSatisfy { $0.arms[0].verdict == nil } && result.measured == 2_200)
    }

    #if SLOW_TESTS
    /// Each day, 60 customers enter and a tenth of them are held out. A quarter buy even without the campaign, and
    /// spend has a Pareto tail.
    @Test(arguments: [1.0, 1.3])
    func intervalsStayValidWhenCheckedDaily(lift: Double) {
        let (runs, shape) = (150, 2.2)
        let truth = 0.25 * (lift - 1) * 1_000 * shape / (shape - 1)
        var random = RandomSource(seed: 1)
        var (successes, misses) = (0, 0)
        for _ in 0..<runs {
            var (mailed, held, hasPaid, hasMissed) = (OutcomeSums(), OutcomeSums(), false, false)
            var test = campaign(
                ["holdout": CampaignGroup(), "a": CampaignGroup()], shares: ["holdout": 0.1, "a": 0.9])
            func uniform() -> Double { Double((random.next() >> 11) + 1) * 0x1p-53 }
            for _ in 0..<90 {
                for _ in 0..<60 {
                    let isHeldOut = uniform() < 0.1
                    let orders = uniform() < 0.25 * (isHeldOut ? 1 : lift) ? 1 : 0
                    let spend = orders == 0 ? 0 : Int64((1_000 * pow(uniform(), -1 / shape)).rounded())
                    if isHeldOut {
                        held.add(orders: orders, spend: spend)
                    } else {
                        mailed.add(orders: orders, spend: spend)
                    }
                }
                for (name, sums) in [("holdout", held), ("a", mailed)] {
                    test.groups[name]?.entered = sums.customers
                    test.groups[name]?.outcomes = ["": sums]
                }
                let result = CampaignResult(test)
                if result.verdict == .pays { hasPaid = true }
                if result.arms[0].revenueUplift?.interval?.contains(truth) == false { hasMissed = true }
            }
            successes += hasPaid ? 1 : 0
            misses += hasMissed ? 1 : 0
        }
        #expect(misses * 20 <= runs)
        #expect(
            lift == 1 ? successes * 20 <= runs : successes * 10 >= runs, "\(successes) runs were declared a success")
    }
    #endif
}

#if SLOW_TESTS
@Suite(.enabled(if: SampleOrder.dataFolder != nil, "set RFMD_TEST_DATA to the folder that holds hillstrom/"))
struct HillstromTests {
    @Test func theExperimentGivesTheReferenceValues() throws {
        let customers = try HillstromCustomer.all()
        func arms(_ names: String..., countsVisits: Bool = false) -> [CampaignResult.Arm] {
            var test = campaign([:])
            for name in names + ["No E-Mail"] {
                var sums = OutcomeSums()
                for customer in customers where customer.group == name {
                    sums.add(
                        orders: (countsVisits ? customer.hasVisited : customer.cents > 0) ? 1 : 0, spend: customer.cents
                    )
                }
                var group = CampaignGroup()
                (group.entered, group.outcomes) = (sums.customers, ["": sums])
                let key = name == "No E-Mail" ? "holdout" : name
                (test.groups[key], test.shares[key]) = (group, 1 / Double(names.count + 1))
            }
            return CampaignResult(test).arms
        }
        let (men, women) = (arms("Mens E-Mail")[0], arms("Womens E-Mail")[0])
        #expect(matches(men.conversionUplift, 0.00384, 0.00977, within: 1e-5))
        #expect(matches(men.revenueUplift, 30.21, 123.76, within: 0.01))
        #expect(abs(try #require(men.totalProfit) - 1_640_300) < 100)
        #expect(matches(women.conversionUplift, 0.00046, 0.00576, within: 1e-5))
        #expect(matches(women.revenueUplift, 0.44, 84.44, within: 0.01))
        #expect(men.verdict == .pays && women.verdict == .pays)
        #expect(matches(arms("Mens E-Mail", countsVisits: true)[0].conversionUplift, 0.06569, 0.08749, within: 1e-5))
        #expect(matches(arms("Womens E-Mail", countsVisits: true)[0].conversionUplift, 0.03481, 0.05565, within: 1e-5))

        let both = arms("Mens E-Mail", "Womens E-Mail")
        #expect(matches(both[1].revenueUplift, -2.60, 87.48, within: 0.01))
        #expect(both.map(\.verdict) == [.pays, .tooEarly])
    }
}
#endif
