// Tests the demo's producer and consumer on an embedded log, without a daemon.
import Demo
import Foundation
import LocalLog
import TestSupport
import Testing
import Threads
import Worker

@Suite struct DemoShopTests {
    private static let (input, tiers, warnings) = ("shop.events", "rfm.tier-changes", "rfm.churn-warnings")
    private let folder: TemporaryFolder
    private let log: LocalLog

    init() throws {
        folder = try TemporaryFolder()
        log = LocalLog(folder: folder.url.path, group: "test", instance: "test")
        try log.create()
        try log.declare(
            [Self.input, Self.tiers, Self.warnings].map {
                TopicSpecification(name: $0, partitions: 4, configuration: [])
            })
    }

    private func shop(duration: Int64) throws -> DemoShop {
        try DemoShop(log, duration: duration, inputTopic: Self.input, eventTopics: [Self.tiers, Self.warnings])
    }

    private func storedInput(_ index: Int32) throws -> [CopiedRecord] {
        var records: [CopiedRecord] = []
        try log.reader().read(
            TopicPartition(topic: Self.input, partition: index), from: 0, end: .max, progress: {},
            body: { records.append(CopiedRecord($0)) })
        return records
    }

    /// Stands in for rfmd.
    private func emit(_ events: [String], to topic: String) throws {
        try log.write(events.map { (key: [], value: Array($0.utf8)) }, to: topic)
    }

    @Test func everyRecordArrivesIntactAndTheSimulationEndsNowOnEveryPartition() throws {
        let shop = try shop(duration: 500)
        var records: [DemoRecord] = []
        let before = TrustedClock.systemClocks().real
        try shop.run(isCancelled: { false }, show: { Issue.record("\($0)") }, afterDay: { records += $0 })
        let after = TrustedClock.systemClocks().real
        #expect(records.count > 100 && shop.sentEvents == records.count && shop.changes == DemoChanges())
        #expect(try shop.lag() == records.count)
        #expect(shop.customerCount == Set(records.filter { $0.kind != .bad }.map(\.key)).count)
        for partition in 0..<Int32(4) {
            let (expected, found) = (records.filter { $0.partition(of: 4) == partition }, try storedInput(partition))
            #expect(found.map(\.value) == expected.map(\.value))
            #expect(found.map(\.key) == expected.map(\.key))
            #expect(found.map(\.timestamp) == expected.map(\.occurredAt))
            #expect((before...after).contains(try #require(expected.map(\.occurredAt).max())))
        }
    }

    @Test func watcherReportsEachEventOnce() throws {
        let shop = try shop(duration: 500)
        func event(_ type: String, _ fields: String) -> String {
            #"{"type":"rfm.\#(type).v1","data":{\#(fields),"decided_at":"2026-02-04T00:00:00.000Z"}}"#
        }
        var shown: [String] = []
        try emit(
            [
                event("tier.changed", #""customer_id":"a","from":null,"to":"potential""#),
                event("tier.changed", #""customer_id":"a\"x","from":"potential","to":"lost""#),
            ], to: Self.tiers)
        try shop.watch { shown.append($0) }
        try emit(
            [
                event("churn.warning.raised", #""customer_id":"b","warning":"overdue","severity":"medium""#),
                event("churn.warning.resolved", #""customer_id":"b","warning":"overdue","cause":{"event_id":"e1"}"#),
            ], to: Self.warnings)
        try shop.watch { shown.append($0) }
        #expect(shop.changes.tierChanges == 2 && shop.changes.warningsRaised == 1 && shop.changes.warningsResolved == 1)
        #expect(
            shown == [
                "2026-02-04  a\\\"x: tier potential -> lost  (caused by a timer)",
                "2026-02-04  b: warning overdue, medium  (caused by a timer)",
                "2026-02-04  b: warning overdue resolved  (caused by an event)",
            ])
    }

    @Test func watcherRateLimitsItsOutput() throws {
        let shop = try shop(duration: 500)
        let event = "{\"type\":\"rfm.tier.changed.v1\",\"data\":{\"customer_id\":\"a\",\"from\":\"x\",\"to\":\"y\"}}"
        try emit(Array(repeating: event, count: 500), to: Self.tiers)
        var shown = 0
        let elapsed = try ContinuousClock().measure { try shop.watch { _ in shown += 1 } }
        #expect(shop.changes.tierChanges == 500)
        #expect(shown >= 1 && shown <= 1 + Int(elapsed.components.seconds) / 15)
    }

    @Test func cancelledDemoStopsSending() throws {
        let shop = try shop(duration: 3_600_000)
        var days = 0
        try shop.run(isCancelled: { days == 3 }, show: { _ in }, afterDay: { _ in days += 1 })
        #expect(days == 3 && shop.sentEvents > 0)
        #expect(try (0..<4).flatMap(storedInput).count == shop.sentEvents)
    }
}
