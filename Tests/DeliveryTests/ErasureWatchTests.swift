// Tests that `rfmd deliver` removes an erased customer from the queues of destinations that are no longer configured.
import Foundation
import Model
import Telemetry
import TestSupport
import Testing

@testable import Delivery
@testable import Intake
@testable import SenderService

@Suite struct ErasureWatchTests {
    private static let marker = "marker-7f3a"

    /// With `within: 30d`, a copy may stay for 28 days after its last change.
    @Test func storesThatWereSetAsideAreDeletedInTimeWhicheverReleaseNamedThem() throws {
        let (folder, day) = (try TemporaryFolder(), CivilTime.millisecondsPerDay)
        let copies = [
            "erp.db.2026-01-01T00_00_00.000Z.aside", "erp.db.2026-01-01T00_00_00.000Z.aside-wal", "ticks.db.aside",
            "history.db.damaged.aside", "history.db.damaged", "history.db.replaced", "people.replaced",
            "chat.db-wal.aside",
        ]
        let others = ["erp.db", "erp.db-wal", "notes.aside", "people"]
        for name in copies + others {
            let changedAt = Date(timeIntervalSince1970: 100 * 86_400)
            try FileManager.default.setAttributes(
                [.modificationDate: changedAt], ofItemAtPath: folder.write(Self.marker, to: name))
        }
        let known = KnownErasures(ErasurePolicy(within: 30 * day))
        let watch = ErasureWatch(known.policy, folder: folder.url.path, Logger(format: .text))
        func remaining(at now: Int64) throws -> Set<String> {
            watch.sweepIdleQueues(known, now: now)
            return Set(try FileManager.default.contentsOfDirectory(atPath: folder.url.path))
        }
        #expect(try remaining(at: 128 * day) == Set(copies + others))
        #expect(try remaining(at: 128 * day + 1) == Set(others))
    }

    /// The erasure of day 60 had left the queue by day 100, but the event that announces that of day 80 may be in it.
    @Test func aQueueThatWasSetAsideCountsFromTheEarliestErasureThatItMayHold() throws {
        let (folder, day) = (try TemporaryFolder(), CivilTime.millisecondsPerDay)
        let (queues, stores) = (["erp.db.aside", "erp.db.aside-wal", "alerts.db.aside"], ["history.db.aside"])
        for name in queues + stores + ["alerts.db.lock"] {
            try FileManager.default.setAttributes(
                [.modificationDate: Date(timeIntervalSince1970: 100 * 86_400)], ofItemAtPath: folder.write("", to: name)
            )
        }
        var known = KnownErasures(ErasurePolicy(within: 30 * day))
        for time in [60 * day, 80 * day, 95 * day] {
            _ = known.list.set(.init(cutoff: day, erasedAt: time), for: Array("c\(time)".utf8))
        }
        let watch = ErasureWatch(known.policy, folder: folder.url.path, Logger(format: .text))
        func remaining(at now: Int64) throws -> Set<String> {
            watch.sweepIdleQueues(known, now: now)
            return Set(try FileManager.default.contentsOfDirectory(atPath: folder.url.path)).subtracting([
                "alerts.db.lock"
            ])
        }
        #expect(try remaining(at: 108 * day) == Set(queues + stores))
        #expect(try remaining(at: 108 * day + 1) == Set(stores))
    }

    @Test func onlyQueuesWithoutARunningDestinationAreSwept() throws {
        let folder = try TemporaryFolder()
        for name in ["removed", "running"] {
            let queue = try DeliveryQueue(DeliveryQueue.path(of: name, in: folder.url.path))
            for customer in [Self.marker, "bystander"] {
                let json = #"{"id":"\#(customer)","type":"rfm.tier.changed.v1","time":"\#(CivilTime.text(1_000))","#
                let body = Array((json + #""data":{"customer_id":"\#(customer)"}}"#).utf8)
                let event = body.withUnsafeBytes { OutputEvent($0, Document()) }
                try queue.append([DeliveryQueue.Entry(try #require(event), body: body)], now: 1_000)
            }
        }
        // A database without a lock file is not a queue.
        _ = try folder.write(Self.marker, to: "other.db")
        func contains(_ text: String, _ name: String) -> Bool {
            ["", "-wal"].contains {
                FileManager.default.contents(atPath: folder.url(name + $0).path)?.range(of: Data(text.utf8)) != nil
            }
        }
        #expect(contains(Self.marker, "removed.db"))

        var known = KnownErasures(ErasurePolicy(within: 60_000))
        _ = known.list.set(.init(cutoff: 2_000, erasedAt: 2_000, returnedAt: nil), for: Array(Self.marker.utf8))
        (known.revision, known.readAt) = (1, 3_000)
        let watch = ErasureWatch(known.policy, folder: folder.url.path, Logger(format: .text))
        #expect(watch.setActiveDestinations(["running"]))
        watch.sweepIdleQueues(known, now: 3_000)

        #expect(!contains(Self.marker, "removed.db") && contains("bystander", "removed.db"))
        #expect(contains(Self.marker, "running.db"))
        #expect(try String(contentsOf: folder.url("other.db"), encoding: .utf8) == Self.marker)
        #expect(!FileManager.default.fileExists(atPath: folder.url("other.db.lock").path))
    }
}
