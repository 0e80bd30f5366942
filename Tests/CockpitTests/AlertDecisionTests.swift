// Tests when alerts are raised and resolved, what their events contain, and that the store persists open alerts and
// their events. An alert reports an unusual change in a shop's metrics. An episode lasts from when an alert is raised
// until it is resolved.
import Foundation
import History
import Intake
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct AlertDecisionTests {
    /// Returns a reading for the alert that counts the customers who left the best rung (segment). A value above 30 is
    /// unusual.
    private static func departures(_ value: Double, from rung: String = "high_value") -> Alerts.Reading {
        Alerts.Reading(
            alert: .init(
                id: "left_best", severity: .high, since: 20_502, value: value, baseline: 12, ladder: "tier", rung: rung),
            isUnusual: value > 30)
    }

    private func decide(_ open: [OpenAlert], _ readings: [Alerts.Reading], at now: Int64) -> AlertDecision {
        AlertDecision(open: open, AlertReadings(readings: readings), source: "/rfmd/cluster/rfmd", now: now)
    }

    private func events(_ decision: AlertDecision) throws -> [TestShop.JSON] {
        try decision.records.map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.value)) as? TestShop.JSON)
        }
    }

    /// The events must equal the examples in docs/development/details/subscribe.md. Another test validates those
    /// examples against the schemas.
    @Test func anEpisodeProducesTheDocumentedEvents() throws {
        let raised = decide([], [Self.departures(41)], at: TestShop.now)
        var usual = Self.departures(14)
        usual.alert.since = 20_508
        let resolved = decide(raised.open, [usual], at: TestShop.now + 11 * TestShop.day / 2)
        let file = Repository.root.appending(path: "docs/development/details/subscribe.md")
        let page = try String(contentsOf: file, encoding: .utf8)
        let examples = page.components(separatedBy: "```json\n").dropFirst()
            .map { $0.components(separatedBy: "```")[0].filter { !$0.isWhitespace } }
            .filter { $0.contains("rfm.alert.") }
        #expect((raised.records + resolved.records).map { String(decoding: $0.value, as: UTF8.self) } == examples)
        #expect(raised.records.map(\.key) == ["left_best"] && resolved.open.isEmpty)
    }

    @Test func nothingIsPublishedWithoutAChange() {
        #expect(decide([], [Self.departures(14), Alerts.refit(heldBack: nil)], at: 1).records.isEmpty)
        let open = decide([], [Self.departures(41)], at: 1).open
        let again = decide(open, [Self.departures(55)], at: 2)
        #expect(again.records.isEmpty && again.open == open)
    }

    @Test func missingDataResolvesNothing() throws {
        let open = decide([], [Self.departures(41), Alerts.refit(heldBack: 0.25)], at: 1).open
        let next = decide(open, [Alerts.refit(heldBack: nil)], at: 2)
        #expect(try events(next).map { $0.string("id") } == ["refit_held_back-1-resolved"])
        #expect(next.open.map(\.name) == ["left_best"])
    }

    @Test func aCockpitWithoutHistoryMeasuresNothing() throws {
        let shop = try TestShop(["ann": [(3, 10)]], ladders: [])
        #expect(try shop.cockpit.alertReadings(hasLoadedFits: true) == nil)
    }

    @Test func aChangeOfBestRungStartsANewEpisode() throws {
        let open = decide([], [Self.departures(41)], at: 1).open
        let events = try events(decide(open, [Self.departures(50, from: "vip")], at: 2))
        #expect(events.map { $0.string("id") } == ["left_best-1-resolved", "left_best-2-raised"])
        #expect(events.map { $0.object("data").string("rung") } == ["high_value", "vip"])
        #expect(events.map { $0.object("data").number("value") } == [0, 50])
    }

    @Test func aSourceThatStaysQuietDoesNotHideAnother() throws {
        func readings(quiet topics: String...) -> [Alerts.Reading] {
            let flows = topics.map { Flow.Status(topic: $0, kind: .orders, latest: 0, problem: .quiet) }
            return SourcesReport(flows: flows, areActionsHeld: true).readings(now: 0)
        }
        func changes(_ decision: AlertDecision) throws -> [[String?]] {
            try events(decision).map { [$0.string("id"), $0.object("data").string("input")] }
        }
        let first = decide([], readings(quiet: "crm"), at: 10)
        let second = decide(first.open, readings(quiet: "shop", "crm"), at: 20)
        #expect(try changes(first) == [["orders_stopped-10-raised", "crm"]])
        #expect(try changes(second) == [["orders_stopped-20-raised", "shop"]])
        #expect(
            try changes(decide(second.open, readings(quiet: "crm"), at: 30)) == [
                ["orders_stopped-20-resolved", "shop"]
            ])
    }

    @Test func theStoreKeepsOpenAlertsAndUnconfirmedEventsInOrder() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = folder.url("alerts.db").path
        let decision = decide([], [Self.departures(41), Alerts.refit(heldBack: 0.25)], at: 1)
        try AlertStore(path).save(open: decision.open, appending: decision.records)
        for record in decision.records {
            #expect(try AlertStore(path).oldestUnconfirmed() == record)
            try AlertStore(path).confirmOldest()
        }
        #expect(try AlertStore(path).oldestUnconfirmed() == nil)
        #expect(try AlertStore(path).openAlerts() == decision.open && decision.open.count == 2)
    }
}
