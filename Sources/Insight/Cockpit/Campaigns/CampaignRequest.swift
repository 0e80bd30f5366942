// Parses and validates the parameters and body of a request that creates or changes a campaign.
import HTTPServer
import History
import Intake
import Model
import Reporting
import Rules

struct CampaignRequest {
    let request: HTTPRequest

    /// The parameters that select a one-off campaign's customers. A search is kept without its text, because that may
    /// name a person who is erased later.
    var selection: [String: String] {
        let names = [
            "list", "reason", "due", "moved", "on", "from", "to", "restated", "ordered", "min_orders", "first_ordered",
            "split",
        ]
        var selection = request.parameters.filter { names.contains($0.key) }
        selection["where"] = request.parameters["where"] ?? ""
        if request.parameters["q"]?.isEmpty == false { selection["q"] = "" }
        return selection
    }

    /// The range of valid send times, in ms, from 1973 to 2286. A timestamp mistakenly given in seconds falls below
    /// this range, and one in microseconds falls above it.
    private static let validSendTimes: Range<Int64> = 100_000_000_000..<10_000_000_000_000
    private static let maxCost = 1e9

    static func check(name: String, of owner: String = "campaign") throws(Problem) {
        if name.isCampaignName { return }
        throw .invalidParameter("name", name, "give the \(owner) \(String.campaignNameRule)")
    }

    /// Requires the body to be empty or `{}`. Silently ignoring a selection in the body would enrol every customer.
    func requireEmptyBody() throws(Problem) {
        let bytes = request.body.filter { $0 > 0x20 }
        if bytes.isEmpty || bytes.elementsEqual("{}".utf8) { return }
        throw Problem(
            400, "the body must be empty",
            "the selection and the settings are query parameters, as in ?name=spring&where=recency%3E40")
    }

    /// Returns nil if the parameter is absent or empty.
    private func number(_ name: String, in range: ClosedRange<Double>, _ expected: String) throws(Problem) -> Double? {
        guard let text = request.parameters[name], !text.isEmpty else { return nil }
        guard let value = Double(text), range.contains(value) else { throw .invalidParameter(name, text, expected) }
        return value
    }

    /// Returns the size of the holdout (the control group) as a number of hash buckets, out of a total of
    /// `Assignment.buckets`.
    func holdout() throws(Problem) -> Int {
        let maxShare = Double(PlaybookSource.holdouts.upperBound) / Double(Assignment.buckets)
        let share =
            try number("holdout", in: 0...maxShare, "expected a fraction of at least 0 and less than 1, such as 0.2")
            ?? 0.2
        return Int((share * Double(Assignment.buckets)).rounded())
    }

    func changes(currencyExponent: Int) throws(Problem) -> CampaignChanges {
        var changes = CampaignChanges()
        if let text = request.parameters["days"], !text.isEmpty {
            let maxDays = PlaybookSource.lifetimes.upperBound / CivilTime.millisecondsPerDay
            guard let days = Int64(text), (1...maxDays).contains(days) else {
                throw .invalidParameter("days", text, "expected a whole number from 1 to \(maxDays)")
            }
            changes.window = days * CivilTime.millisecondsPerDay
        }
        changes.margin = try number("margin", in: 0...1, "expected a fraction from 0 to 1, such as 0.4")
        let minorUnits = (0..<currencyExponent).reduce(1.0) { units, _ in units * 10 }
        func cost(_ name: String) throws(Problem) -> Double? {
            try number(name, in: 0...CampaignRequest.maxCost, "expected an amount such as 0.02").map { $0 * minorUnits }
        }
        (changes.costPerCustomer, changes.costPerOrder) = (try cost("cost"), try cost("cost_per_order"))
        return changes
    }

    /// Returns the recipients listed in the body. An empty body means no recipients.
    func recipients() throws(Problem) -> [CampaignMember] {
        if request.body.isEmpty { return [] }
        let rows = Document.reading(request.body) { root -> [Result<CampaignMember, TextFailure>]? in
            guard let list = root.member("recipients"), list.isArray else { return nil }
            return list.children.map(CampaignRequest.member)
        }
        guard case let rows?? = rows else {
            throw Problem(
                400, "the field 'recipients' is required", "{\"recipients\": [[\"c7\", \"holdout\", 1767225600000]]}")
        }
        var members: [CampaignMember] = []
        for (index, row) in rows.enumerated() {
            do throws(TextFailure) { members.append(try row.get()) } catch {
                throw Problem(400, "invalid recipient", "recipient \(index + 1): \(error.text)")
            }
        }
        return members
    }

    /// Parses one recipient, given as `[customer id, arm, send time]`. The arm is the variant of the campaign that the
    /// customer received. The arms `control` and `holdout` both mean the control group.
    private static func member(_ row: Intake.Node) -> Result<CampaignMember, TextFailure> {
        let cells = row.isArray ? Array(row.children) : []
        guard cells.count == 3 else {
            return .failure(.init(text: "expected a customer id, a variant and a send time"))
        }
        let (id, arm, time) = (cells[0], cells[1], cells[2])
        guard id.isString || id.isNumber, (1...Limits.customerIDBytes).contains(id.bytes.count) else {
            return .failure(.init(text: "the customer id must be a string of 1 to \(Limits.customerIDBytes) bytes"))
        }
        guard arm.isNull || arm.isString && arm.bytes.count <= Limits.campaignNameBytes else {
            return .failure(
                .init(text: "the variant must be null or a string of at most \(Limits.campaignNameBytes) bytes"))
        }
        guard time.isNumber, let sentAt = Int64(time.asText),
            validSendTimes.contains(sentAt)
        else { return .failure(.init(text: "the send time must be a whole number of milliseconds since 1970")) }
        let name =
            arm.isNull || arm.bytes.isEmpty
            ? PlaybookSource.Arm.defaultName : arm.asText
        let group = ["control", Assignment.holdoutName].contains(name.lowercased()) ? Assignment.holdoutName : name
        return .success(CampaignMember(customer: [UInt8](id.bytes), arm: group, enteredAt: sentAt))
    }
}
