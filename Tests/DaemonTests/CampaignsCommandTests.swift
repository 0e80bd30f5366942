// Runs `rfmd campaigns` on files, and against a server that stands in for the cockpit, which is the process that stores
// campaigns and measures their results.
import Analysis
import Cockpit
import Foundation
import HTTPServer
import Reporting
import Synchronization
import TestSupport
import Testing

@Suite struct CampaignsCommandTests {
    private let runs: BacktestRuns

    init() throws { runs = try BacktestRuns() }

    private func words(_ run: Command) -> String {
        run.outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    private func measure(_ list: String, orders: String, _ options: [String], status: Int32 = 0) throws -> Command {
        let files = [
            try runs.folder.write(list, to: "list.csv"),
            try runs.folder.write("order id,customer id,order date,total\n" + orders, to: "orders.csv"),
        ]
        return try runs.rfmd(["campaigns", "measure"] + files + ["--currency", "USD"] + options, status: status)
    }

    /// The campaign is sent on 2020-03-10, more than 400 days before the last order.
    private let orders = """
        1001,c1,2020-02-01,99.00
        1002,c1,2020-03-09,10.00
        1003,c1,2020-03-10,30.00
        1004,c2,2020-03-23,50.00
        1005,c2,2020-03-24,77.00
        1006,c3,2020-03-12,20.00
        1007,c1,2020-12-01,15.00
        1008,c1,2021-09-01,15.00

        """
    private let twoWeeks = ["--sent", "2020-03-10", "--for", "14d"]

    @Test func anOldCampaignIsMeasuredOnFilesAndNonBuyersCountAsZero() throws {
        let list = "customer id,group\nc1,mail\nc2,mail\nc8,mail\nc9,mail\nc3,control\nc7,control\n"
        let costs = ["--margin", "50%", "--cost", "0.25", "--cost-per-order", "2"]
        let text = words(try measure(list, orders: orders, twoWeeks + costs))
        #expect(text.hasPrefix("list.csv (external): inconclusive"))
        #expect(text.contains("holdout 2 - 2 1 50% 10.0000 mail 4 - 4 2 50% 20.0000"), "\(text)")
        #expect(text.contains("total profit +15.00 after costs of 5.00, an ROI of 300%"), "\(text)")
    }

    @Test func withoutAControlGroupBeforeAndAfterAreCompared() throws {
        let text = words(try measure("c1\nc2\n", orders: orders, twoWeeks))
        #expect(text.hasPrefix("list.csv (external): a before-and-after comparison There is no holdout"))
        #expect(text.contains("before 2 - 2 1 50% 5.0000 action 2 - 2 2 100% 40.0000"), "\(text)")
        #expect(!text.contains("total profit"))
    }

    @Test(arguments: ["ann@x.de\n", "ann@x.de\n71\n"])
    func aGuestWhoRegisteredIsMeasuredOnceWithTheOrdersOfTheirAccount(rows: String) throws {
        let export = """
            order id,customer id,email,order date,total
            1001,,ann@x.de,2020-02-01,99.00
            1002,71,ann@x.de,2020-03-12,30.00
            1003,72,bo@x.de,2020-06-01,5.00

            """
        let files = [
            try runs.folder.write("customer id\n" + rows, to: "list.csv"),
            try runs.folder.write(export, to: "orders.csv"),
        ]
        let text = words(try runs.rfmd(["campaigns", "measure"] + files + ["--currency", "USD"] + twoWeeks))
        #expect(text.contains("action 1 - 1 1 100% 30.0000"), "\(text)")
    }

    @Test(arguments: [("", "every recipient"), ("99\n", "1 of the 2 recipients")])
    func aPersonWhoIsListedUnderTwoIDsCountsAsOneRecipient(moreRows: String, found: String) throws {
        let export = """
            order id,customer id,email,order date,total
            1001,,ann@x.de,2020-02-01,99.00
            1002,71,ann@x.de,2020-06-01,30.00

            """
        let files = [
            try runs.folder.write("customer id\nann@x.de\n71\n" + moreRows, to: "list.csv"),
            try runs.folder.write(export, to: "orders.csv"),
        ]
        let report = try runs.rfmd(["campaigns", "measure"] + files + ["--currency", "USD"] + twoWeeks).errorText
        #expect(report.contains("Left out: 1 row with another id"), "\(report)")
        #expect(report.contains("The files contain \(found)") && !report.contains("fewer than half"), "\(report)")
    }

    @Test func aWindowThatTheFilesDoNotCoverIsNotMeasured() throws {
        let run = try measure("id,group\nc1,a\nc2,control\n", orders: orders, ["--sent", "2021-08-25", "--json"])
        #expect(
            run.errorText.contains("The files end on 2021-09-01, before the measurement window closes for 2 recipients")
        )
        #expect(run.outputText.contains(#""entered":2,"measured":0"#) && run.outputText.contains(#""conversion":null"#))
        _ = try JSONSerialization.jsonObject(with: run.output)
    }

    @Test(arguments: [
        ("2022-01-01", "the files end on 2021-09-01, before the campaign was sent on 2022-01-01"),
        ("2019-01-01", "the orders begin on 2020-02-01, after the last window ended on 2019-01-30"),
    ])
    func filesFromAnotherTimeAreRefused(sent: String, message: String) throws {
        #expect(try measure("c1\nc2\n", orders: orders, ["--sent", sent], status: 1).errorText.contains(message))
    }

    @Test func aListOfMostlyUnknownIDsGetsAWarning() throws {
        #expect(try measure("c1\nc8\nc9\n", orders: orders, twoWeeks).errorText.contains("leading zeros"))
        #expect(try !measure("c1\nc8\n", orders: orders, twoWeeks).errorText.contains("leading zeros"))
    }

    @Test func theListSaysWhetherACampaignIsBeingMeasuredOrIsUnmeasurable() throws {
        let socket = runs.folder.url("socket").path
        let server = try HTTPServer(socket: socket, .init(acceptsPosts: true, acceptsDeletes: true)) { request in
            if request.method != "GET" {
                return HTTPResponse(200, #"{"added":1,"known":1,"orders_kept_from":"2021-05-05T12:00:00Z"}"#)
            }
            let old = #"{"name":"old","verdict":"too_early","entered":2,"measured":0,"unmeasurable":2,"arms":[]}"#
            let due = #"{"name":"due","entered":2,"measured":0,"next_result_at":"2021-05-05T12:00:00Z","arms":[]}"#
            let weak = #"{"name":"weak","verdict":"too_early","outlook":"no_useful_effect","entered":2,"arms":[]}"#
            return HTTPResponse(200, #"{"campaigns":[\#(old),\#(due),\#(weak)]}"#)
        }
        defer { withExtendedLifetime(server) {} }
        let config = ["-c", try runs.configuration("cockpit: { socket: \(socket) }")]
        let text = words(try runs.rfmd(["campaigns"] + config))
        #expect(text.contains("): no useful effect") && !text.contains("no verdict yet"), "\(text)")
        #expect(
            text.contains("cannot be measured from the stored orders") && text.contains("are being measured now"),
            "\(text)")
        let list = try runs.write("id,group\nc1,mail\n")
        let added = try runs.rfmd(["campaigns", "add", "old", list, "--sent", "2020-01-01"] + config)
        #expect(added.errorText.contains("has individual orders only since 2021-05-05"))
    }

    @Test func aListWithOnlyUnknownIDsIsAnError() throws {
        let run = try measure("ann@x.org\n", orders: orders, twoWeeks, status: 1)
        #expect(run.errorText.contains("--recipient"))
    }

    @Test(arguments: [
        ("add x", "expected add NAME LIST"), ("ad x y", "unknown subcommand 'ad'"),
        ("add x y --margin 40", "--margin cannot be '40'"), ("add x y --for 0d", "--for cannot be '0d'"),
        ("add x y --cost=-1", "--cost cannot be '-1'"), ("x --cost 1", "--cost does not apply"), ("set x", "set needs"),
    ])
    func usageErrorsNameTheMistake(arguments: String, message: String) throws {
        let run = try runs.rfmd(["campaigns"] + arguments.components(separatedBy: " "), status: 64)
        #expect(run.errorText.contains(message))
    }

    private final class Requests: Sendable {
        let all = Mutex<[HTTPRequest]>([])
    }

    @Test func campaignsAreShownAddedAndRemovedThroughTheCockpit() throws {
        var campaign = Campaign(name: "win_back", kind: .playbook, phase: "1a2b3c4d", window: 86_400_000)
        for (name, spend) in [("holdout", Int64(100)), ("mail", 400)] {
            var group = CampaignGroup()
            for _ in 0..<20 { group.outcomes["gold", default: OutcomeSums()].add(orders: 1, spend: spend, limit: 300) }
            group.entered = 20
            campaign.groups[name] = group
        }
        (campaign.skipped, campaign.economics.spendLimit) = (["cap": 3], 300)
        let (json, requests) = (CampaignResult.json([CampaignResult(campaign)], exponent: 2), Requests())
        let socket = runs.folder.url("socket").path
        let server = try HTTPServer(socket: socket, .init(acceptsPosts: true, acceptsDeletes: true)) { request in
            requests.all.withLock { $0.append(request) }
            if request.method != "GET" {
                return HTTPResponse(200, #"{"added":2,"known":1,"first_order_at":"2021-05-05T12:00:00Z"}"#)
            }
            let isKnown = request.parameters["name", default: "win_back"] == "win_back"
            return HTTPResponse(200, isKnown ? String(decoding: json, as: UTF8.self) : #"{"campaigns":[]}"#)
        }
        defer { withExtendedLifetime(server) {} }
        let config = ["-c", try runs.configuration("cockpit: { socket: \(socket) }")]

        let text = words(try runs.rfmd(["campaigns", "win_back"] + config))
        #expect(text.hasPrefix("win_back (run by rfmd, phase 1a2b3c4d): profitable"))
        #expect(
            text.contains("capped at 3.00, which excludes 0.00 in holdout, 20.00 in mail. Skipped: 3 (cap)."), "\(text)"
        )
        #expect(
            text.contains("These results are exploratory")
                && text.hasSuffix("gold mail 20 20 +2.0000 (+2.0000 to +2.0000)"))
        #expect(try runs.rfmd(["campaigns", "--json"] + config).output == Data(json + [0x0A]))
        #expect(try runs.rfmd(["campaigns", "nope"] + config, status: 1).errorText.contains("no campaign 'nope'"))

        let list = try runs.write("id,group\nc\"1,control\nc2,mail\n")
        let added = try runs.rfmd(
            ["campaigns", "add", "spring", list, "--sent", "2020-01-01", "--margin", "40%"] + config)
        #expect(added.outputText == "Added 2 customers to 'spring'.\n")
        #expect(added.errorText.contains("rfmd knows 1 of the 2 recipients"))
        #expect(added.errorText.contains("orders begin on 2021-05-05, after the send date"))
        let post = try #require(requests.all.withLock { $0.last })
        #expect(post.path == "/v1/campaigns/spring/recipients" && post.parameters == ["margin": "0.40"])
        #expect(
            String(decoding: post.body, as: UTF8.self)
                == #"{"recipients":[["c\"1","holdout",1577836800000],["c2","mail",1577836800000]]}"#)

        try runs.rfmd(["campaigns", "remove", "spring"] + config)
        let delete = try #require(requests.all.withLock { $0.last })
        #expect(delete.method == "DELETE" && delete.path == "/v1/campaigns/spring")
    }

    #if SLOW_TESTS
    @Test(.enabled(if: SampleOrder.dataFolder != nil, "set RFMD_TEST_DATA to the folder that holds hillstrom/"))
    func hillstromsExperimentGivesTheReferenceValues() throws {
        var (list, orders) = ("customer id,group\n", "")
        for (index, customer) in try HillstromCustomer.all().enumerated() {
            list += "c\(index),\(customer.group)\n"
            guard customer.cents > 0 else { continue }
            let total = String(format: "%.2f", Double(customer.cents) / 100)
            orders += "\(100_000 + index),c\(index),2008-03-\(10 + index % 14),\(total)\n"
        }
        let text = words(
            try measure(list, orders: orders, ["--sent", "2008-03-10", "--for", "14d", "--control", "No E-Mail"]))
        #expect(text.hasPrefix("list.csv (external): profitable"))
        #expect(text.contains("revenue per customer +0.7698 (+0.2681 to +1.2715)"), "\(text)")
        #expect(text.contains("Womens E-Mail compared with the holdout: inconclusive"))
        #expect(text.contains("revenue per customer +0.4244 (-0.0260 to +0.8748)"), "\(text)")
    }
    #endif
}
