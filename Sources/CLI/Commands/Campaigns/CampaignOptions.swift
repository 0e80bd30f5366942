// Parses the `rfmd campaigns` options that describe a campaign and its recipient list.
import Analysis
import Config
import Guesser
import Import
import ImportSending
import Model
import Options
import Tables
import TextIO
import Threads

struct CampaignOptions {
    static let settingNames: Set<String> = ["for", "margin", "cost", "cost-per-order"]
    static let listNames: Set<String> = ["sent", "recipient", "group", "control", "zone", "dates"]

    private let invocation: Invocation
    private let days: Int64?
    private let margin: Decimal?
    /// Both costs are in major currency units.
    private let cost: Decimal?
    private let costPerOrder: Decimal?

    init(_ invocation: Invocation) throws {
        func parsed<Value>(_ option: String, _ expected: String, _ parse: (String) -> Value?) throws
            -> Value?
        {
            guard let text = invocation.value(option) else { return nil }
            if let value = parse(text) { return value }
            throw invocation.usageError("--\(option) cannot be '\(text)': expected \(expected)")
        }
        self.invocation = invocation
        days = try parsed("for", "1 to 365 days, such as 14d") { text in
            Int64(text.hasSuffix("d") ? text.dropLast() : text[...]).flatMap { (1...365).contains($0) ? $0 : nil }
        }
        margin = try parsed("margin", "a value above 0% and at most 100%, such as 40% or 0.4") { text -> Decimal? in
            guard var share = Self.number(text.filter { $0 != "%" && $0 != " " }) else { return nil }
            if text.hasSuffix("%") { share.scale += 2 }
            return share.coefficient > 0 && Self.value(share) <= 1 ? share : nil
        }
        cost = try parsed("cost", "an amount such as 0.02", Self.number)
        costPerOrder = try parsed("cost-per-order", "an amount such as 10 or 2.50", Self.number)
    }

    /// Parses digits with an optional decimal point.
    private static func number(_ text: String) -> Decimal? {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        let digits = parts.joined()
        guard digits.count <= 15, digits.allSatisfy(\.isWholeNumber), let coefficient = Int64(digits) else {
            return nil
        }
        return Decimal(coefficient: coefficient, scale: parts.count > 1 ? parts[1].count : 0)
    }

    private static func value(_ number: Decimal, exponent: Int = 0) -> Double {
        Double("\(number.coefficient)e\(exponent - number.scale)") ?? 0
    }

    /// The settings from the command line, as query parameters for the cockpit (rfmd's query server).
    var parameters: [String: String] {
        ["days": days?.description, "margin": margin?.text, "cost": cost?.text, "cost_per_order": costPerOrder?.text]
            .compactMapValues(\.self)
    }

    /// Returns a campaign without recipients. `exponent` is the currency's number of decimal places.
    func campaign(named name: String, defaults: CampaignSettings, exponent: Int) -> Campaign {
        var campaign = Campaign(
            name: name, kind: .external, window: days.map { $0 * CivilTime.millisecondsPerDay } ?? defaults.window)
        campaign.economics.margin = margin.map { Self.value($0) } ?? defaults.margin
        campaign.economics.defaultCosts = .init(
            perCustomer: cost.map { Self.value($0, exponent: exponent) } ?? 0,
            perOrder: costPerOrder.map { Self.value($0, exponent: exponent) } ?? 0)
        return campaign
    }

    /// Reads a recipient file, and reports on standard error how it was interpreted. --zone overrides `zone`.
    func recipients(in file: DiskFile, zone shopZone: ZoneTable) throws -> [ListedRecipient] {
        var zone = shopZone
        if let name = invocation.value("zone") {
            guard let named = ZoneLoader.load(name) else {
                throw invocation.usageError("--zone: there is no time zone '\(name)': use a name such as Europe/Berlin")
            }
            zone = named
        }
        var choices = RecipientList.Choices()
        (choices.customerColumn, choices.groupColumn) = (invocation.value("recipient"), invocation.value("group"))
        choices.control = invocation.value("control")
        choices.dateOrder = try ImportedFiles.choices(invocation).dateOrder
        if let text = invocation.value("sent") {
            let midnight = CivilTime.parse(text + "T00:00:00Z").map { zone.timestamp(ofLocal: $0) }
            choices.sentAt = midnight ?? CivilTime.parse(text)
            if choices.sentAt == nil { choices.sentColumn = text }
        }
        do throws(Refusal) {
            let list = try RecipientList(file, choices, zone: zone, now: TrustedClock().now())
            for line in list.report.split(separator: "\n") {
                printError(ShellText.escaped(String(line)) + "\n")
            }
            return list.recipients
        } catch { throw TextFailure(text: ShellText.escaped(error.message)) }
    }
}
