// Writes a campaign's results as JSON, for GET /v1/campaigns and `rfmd campaigns`.
import Analysis
import Model

extension CampaignResult {
    /// Returns an object whose only member is `campaigns`. `exponent` is the currency's number of decimal places.
    package static func json(_ results: [CampaignResult], exponent: Int) -> [UInt8] {
        let json = JSONWriter()
        json.object { json.array("campaigns") { for result in results { result.write(to: json, exponent: exponent) } } }
        return json.out.array
    }

    /// Writes one element of `campaigns`.
    package func write(to json: JSONWriter, exponent: Int) {
        let writer = GroupWriter(json: json, exponent: exponent)
        json.object {
            json.string("name", campaign.name)
            json.string("kind", campaign.kind.rawValue)
            json.string("phase", campaign.phase)
            json.timestamp("first_entry_at", campaign.firstEntryAt)
            json.timestamp("last_entry_at", campaign.lastEntryAt)
            json.timestamp("next_result_at", campaign.nextResultAt)
            json.ratio("window_days", Double(campaign.window) / Double(CivilTime.millisecondsPerDay))
            json.ratio("margin", campaign.economics.margin)
            json.money("spend_limit", campaign.economics.spendLimit, exponent: exponent)
            json.string("comparison", comparison.rawValue)
            json.string("verdict", verdict?.rawValue)
            json.string("outlook", outlook?.rawValue)
            json.string("problem", problem?.rawValue)
            writer.count("customers_needed", customersNeeded)
            json.ratio("detectable_lift", detectableLift)
            writer.count("entered", entered)
            writer.count("measured", measured)
            json.object("skipped") {
                for (reason, count) in campaign.skipped.sorted(by: { $0.key < $1.key }) { writer.count(reason, count) }
            }
            writer.write(baseline: baseline, arms: arms)
            json.objects("by_rung", byRung) { rung in
                json.string("rung", rung.name)
                writer.write(baseline: rung.baseline, arms: rung.arms)
            }
        }
    }
}

/// Writes a campaign's arms (the variants that were sent) and the baseline that they are compared with. Numbers that
/// are non-finite or too large are written as null.
private struct GroupWriter {
    let json: JSONWriter
    let exponent: Int

    func write(baseline: CampaignResult.Group, arms: [CampaignResult.Arm]) {
        json.object("baseline") { members(of: baseline) }
        json.objects("arms", arms) { arm in members(of: arm) }
    }

    func count(_ key: String, _ value: Int?) { json.number(key, value.map { Int64($0) }) }

    private func members(of group: CampaignResult.Group) {
        json.string("name", group.name)
        count("entered", group.counts?.entered)
        count("measured", group.sums.customers)
        count("buyers", group.sums.buyers)
        count("orders", Int(exactly: group.sums.orders))
        json.ratio("conversion", group.conversion)
        total("revenue", group.sums.spend)
        perCustomer("revenue_per_customer", group.revenuePerCustomer)
        total("hidden_revenue", group.sums.spendAboveLimit)
    }

    private func members(of arm: CampaignResult.Arm) {
        members(of: arm.group)
        count("delivered", arm.group.counts?.delivered)
        count("opened", arm.group.counts?.opened)
        count("clicked", arm.group.counts?.clicked)
        count("unsubscribed", arm.group.counts?.unsubscribed)
        uplift("conversion_uplift", arm.conversionUplift, json.ratio)
        uplift("revenue_uplift", arm.revenueUplift, perCustomer)
        uplift("profit", arm.profit, perCustomer)
        total("total_profit", arm.totalProfit)
        total("cost", arm.cost)
        json.ratio("roi", arm.roi)
        json.string("verdict", arm.verdict?.rawValue)
        json.string("outlook", arm.outlook?.rawValue)
        count("customers_needed", arm.customersNeeded)
    }

    private func uplift(_ key: String, _ uplift: CampaignResult.Uplift?, _ write: (String, Double?) -> Void) {
        guard let uplift else { return json.string(key, nil) }
        json.object(key) {
            write("value", uplift.value)
            write("low", uplift.interval?.lowerBound)
            write("high", uplift.interval?.upperBound)
        }
    }

    private func total(_ key: String, _ minorUnits: Double?) {
        json.money(key, minorUnits.flatMap { Int64(exactly: $0.rounded()) }, exponent: exponent)
    }

    /// Writes an amount with two more decimal places than the currency has. It never rounds up to half a minor unit,
    /// because a reader would then round up again: 1.23497 would become 1.2350, and then 1.24.
    private func perCustomer(_ key: String, _ minorUnits: Double?) {
        let hundredths = minorUnits.flatMap { amount in
            let isNearHalf = abs(amount * 100).rounded().truncatingRemainder(dividingBy: 100) == 50
            return Int64(exactly: (amount * 100).rounded(isNearHalf ? .towardZero : .toNearestOrAwayFromZero))
        }
        json.money(key, hundredths, exponent: exponent + 2)
    }
}
