// `rfmd campaigns` shows the campaign results that the cockpit (rfmd's web UI and query server) has recorded. It also
// adds and removes campaigns that were sent outside rfmd, and can measure such a campaign using exported order files.
import Analysis
import Codec
import Config
import HTTPServer
import ImportSending
import Intake
import Model
import Options
import Queries
import Reporting
import TextIO
import Threads

struct CampaignsCommand {
    private let invocation: Invocation
    private let options: CampaignOptions
    private var isJSON: Bool { invocation.flags.contains("json") }

    /// Recipients are sent in batches, and a batch is closed once its body reaches this many bytes. The cockpit accepts
    /// requests of up to 2 MiB.
    private static let requestBytes = 256 << 10

    static func run(_ invocation: Invocation) throws {
        try CampaignsCommand(invocation: invocation, options: try CampaignOptions(invocation)).run()
    }

    private func run() throws {
        let words = invocation.operands
        func require(_ form: String, _ count: ClosedRange<Int>, options: Set<String>?) throws {
            guard count.contains(words.count) else { throw invocation.usageError("expected \(form)") }
            if let options, let other = invocation.givenOptions.subtracting(options).subtracting(["config"]).min() {
                throw invocation.usageError("--\(other) does not apply to 'rfmd campaigns \(form)'")
            }
        }
        switch words.first {
        case "add":
            try require("add NAME LIST", 3...3, options: CampaignOptions.settingNames.union(CampaignOptions.listNames))
            try add(words[1], list: words[2])
        case "set":
            try require("set NAME", 2...2, options: CampaignOptions.settingNames)
            if options.parameters.isEmpty {
                throw invocation.usageError("set needs --for, --margin, --cost or --cost-per-order")
            }
            _ = try send(
                HTTPRequest("/v1/campaigns/\(words[1])/recipients", options.parameters, post: []), try configuration())
            printOut("Updated the settings for '\(words[1])'.\n")
        case "remove":
            try require("remove NAME", 2...2, options: [])
            var request = HTTPRequest("/v1/campaigns/\(words[1])")
            request.method = "DELETE"
            _ = try send(request, try configuration())
            printOut("Removed the records for '\(words[1])'.\n")
        case "measure":
            try require("measure LIST FILE...", 3...Int.max, options: nil)
            try measure(list: words[1], files: Array(words[2...]))
        case "show":
            try require("show NAME", 2...2, options: ["json"])
            try show(words[1])
        default:
            if words.count > 1 {
                throw invocation.usageError(
                    "unknown subcommand '\(words[0])': expected add, set, remove, measure or show")
            }
            try require("[NAME]", 0...1, options: ["json"])
            try show(words.first)
        }
    }

    // MARK: With a cockpit

    private func configuration() throws -> Configuration { try invocation.configuration(usesTopics: false) }

    private func send(_ request: HTTPRequest, _ configuration: Configuration) throws(TextFailure) -> [UInt8] {
        let response = try CockpitClient(configuration).send(request)
        for caveat in response.caveats { printError("rfmd campaigns: \(caveat)\n") }
        if (200..<300).contains(response.status) { return response.body }
        let problem = Document.reading(response.body) { root in
            [root["title"], root["detail"]].compactMap(\.self).joined(separator: ": ")
        }
        if request.path == "/v1/campaigns", problem?.hasPrefix("unknown path") == true {
            throw TextFailure(text: "the cockpit is running a different version of rfmd: restart it")
        }
        throw TextFailure(text: ShellText.escaped(problem ?? response.text))
    }

    private func show(_ name: String?) throws {
        let configuration = try configuration()
        let json = try send(HTTPRequest("/v1/campaigns", name.map { ["name": $0] } ?? [:]), configuration)
        let text = CampaignText(configuration.version, showsRungs: name != nil, now: TrustedClock().now()).text(json)
        if let name, text.isEmpty {
            throw TextFailure(
                text: "there is no campaign '\(name)'. To list them, run: \(invocation.suggestedCommand(["campaigns"]))"
            )
        }
        let none = "There are no campaigns yet. Configure one, or add one with 'rfmd campaigns add NAME LIST'.\n"
        printOut(isJSON ? String(decoding: json, as: UTF8.self) + "\n" : text.isEmpty ? none : text)
    }

    private func add(_ name: String, list path: String) throws {
        let configuration = try configuration()
        let recipients = try options.recipients(in: try DiskFile(path), zone: configuration.version.zone)
        var (rest, added, known) = (recipients[...], 0, 0)
        var firstOrder: Int64?
        var keptFrom: Int64?
        while !rest.isEmpty {
            let body = ByteBuffer()
            while body.count < Self.requestBytes, let recipient = rest.popFirst() {
                body.append(text: body.count == 0 ? "{\"recipients\":[[" : ",[")
                body.appendJSON(recipient.customer)
                body.append(text: ",")
                body.appendJSON(recipient.arm)
                body.append(text: ",\(recipient.sentAt)]")
            }
            body.append(text: "]}")
            let request = HTTPRequest("/v1/campaigns/\(name)/recipients", options.parameters, post: body.array)
            do throws(TextFailure) {
                let response = try send(request, configuration)
                _ = Document.reading(response) { root in
                    added += Int(root["added"] ?? "") ?? 0
                    known += Int(root["known"] ?? "") ?? 0
                    firstOrder = root["first_order_at"].flatMap { CivilTime.parse($0) }
                    keptFrom = root["orders_kept_from"].flatMap { CivilTime.parse($0) }
                }
            } catch {
                let exit = invocation.failure(error.text)
                if added > 0 {
                    printError("Added so far: \(added.counted("customer")). Run the command again to add the rest.\n")
                }
                throw exit
            }
        }
        let repeated =
            added == recipients.count ? "" : " The campaign already included the other \(recipients.count - added)."
        printOut("Added \(added.counted("customer")) to '\(name)'.\(repeated)\n")
        if known < recipients.count {
            printError(
                "rfmd knows \(known) of the \(recipients.count.counted("recipient")), and counts the others as non-buyers. If you expected "
                    + "more, the ids in the list differ from those in the orders: remove the campaign, and choose another column with --recipient\n"
            )
        }
        let zone = configuration.version.zone
        if let keptFrom, recipients.contains(where: { $0.sentAt < keptFrom }) {
            printError(
                "rfmd has individual orders only since \(CivilTime.text(day: zone.day(of: keptFrom))), so it cannot measure an earlier "
                    + "campaign. Measure it from an order export with 'rfmd campaigns measure'\n")
        } else if let first = firstOrder.map(zone.day(of:)),
            recipients.contains(where: { zone.day(of: $0.sentAt) < first })
        {
            printError(
                "The stored orders begin on \(CivilTime.text(day: first)), after the send date. Import the earlier orders, and add "
                    + "the campaign again\n")
        }
        NextStep("see its results", invocation.suggestedCommand(["campaigns", "show"], operands: [name])).show()
    }

    // MARK: On files

    private func measure(list path: String, files paths: [String]) throws {
        let list = try DiskFile(path)
        var reading = invocation
        reading.operands = paths
        var files = try ExploredFiles(reading, asking: Prompt())
        printError(files.report)
        let (version, events) = (files.configuration.version, files.takeEvents())
        let recipients = try options.recipients(in: list, zone: version.zone)
        var campaign = options.campaign(
            named: lastComponent(ofPath: list.name), defaults: files.configuration.campaigns,
            exponent: version.money.exponent)
        let known = campaign.add(recipients, events, version: version, until: files.end)
        func date(_ time: Int64) -> String { CivilTime.text(day: version.zone.day(of: time)) }
        let advice = "check the send date, or export the orders from that period"
        if let sent = campaign.firstEntryAt, files.end < sent {
            throw TextFailure(
                text: "the files end on \(date(files.end)), before the campaign was sent on \(date(sent)): \(advice)")
        }
        if let first = events.firstOrderTime, let last = campaign.lastEntryAt, first >= last + campaign.window {
            let end = date(last + campaign.window - 1)
            throw TextFailure(
                text: "the orders begin on \(date(first)), after the last window ended on \(end): \(advice)")
        }
        if known == 0 {
            throw TextFailure(
                text:
                    "no recipient appears in the orders. Both files must identify customers in the same way: choose the list's column with --recipient, or the export's with --buyer"
            )
        }
        let result = CampaignResult(campaign)
        // The list may name one person under several ids, but the campaign counts each person once.
        if result.entered < recipients.count {
            let repeated = (recipients.count - result.entered).counted("row")
            printError("Left out: \(repeated) with another id of a customer who is already listed\n")
        }
        if known == result.entered {
            printError("The files contain every recipient\n")
        } else {
            printError(
                "The files contain \(known) of the \(result.entered) recipients. The others count as non-buyers\n")
        }
        if known * 2 < result.entered {
            printError(
                "That is fewer than half. The ids in the list may differ from those in the orders, for example if a spreadsheet removed leading zeros\n"
            )
        }

        if campaign.nextResultAt != nil {
            printError(
                "The files end on \(date(files.end)), before the measurement window closes for \((result.entered - result.measured).counted("recipient")), "
                    + "who cannot be measured. Export again later, shorten --for, or add --exported if there were no later orders\n"
            )
        }
        if let first = events.firstOrderTime, let sent = campaign.firstEntryAt {
            let needed = result.comparison == .beforeAfter ? sent - campaign.window : sent
            if version.zone.day(of: first) > version.zone.day(of: needed) {
                printError(
                    "The orders begin on \(date(first)), but the comparison needs all orders since \(date(needed))\n")
            }
        }
        let json = CampaignResult.json([result], exponent: version.money.exponent)
        printOut(
            isJSON
                ? String(decoding: json, as: UTF8.self) + "\n"
                : "\n" + CampaignText(version, showsRungs: false, now: nil).text(json))
    }
}
