// Tests what `rfmd run --rebuild` and `rfmd recount` keep of a state whose records Kafka no longer holds.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite final class Repairs: ProcessShop {
        private let fixture: DaemonFixture
        let files: TemporaryFolder
        /// The wrong mapping reads the tax as the amount, and counts test orders.
        private var isCorrected = false
        private var hasBackupFolder = true
        private var maxErasures = 1
        private var deadLetterSuffix = ""
        private var otherInput: String?
        private var emitFrom = "first-start"
        private var time = ISO8601DateFormatter().string(from: Date().addingTimeInterval(-86_400))

        init() throws {
            (fixture, files) = (try DaemonFixture("repair", partitions: 1), try TemporaryFolder())
            (fixture.hasIdentity, fixture.hasErasure) = (true, true)
        }

        private func configure(_ options: inout DaemonFixture.Options) {
            (options.clock, options.emitFrom, options.snapshotEvery) = ("wall", emitFrom, "1h")
            options.properties[0...1] = [("session.timeout.ms", "3000"), ("heartbeat.interval.ms", "300")]
            options.inputYAML = """
                  - topic: \(fixture.inputs[0])
                    format: mapped
                    events:
                      - type: purchase
                        when: { /kind: [sale\(isCorrected ? "" : ", test")] }
                        fields: { customer_id: /who, also: /also, order_id: /no, amount: /\(isCorrected ? "total" : "tax"), occurred_at: /at, attributes: { marketing: /mail } }
                      - { type: merge, when: { /kind: \(isCorrected ? "merge" : "gift") }, fields: { customer_id: /who, into: /to } }
                      - { type: erase, when: { /kind: erase }, fields: { customer_id: /who } }
                      - { type: refund, when: { /kind: refund }, fields: { customer_id: { of: order }, order_id: /no, event_id: /no, amount: /tax, occurred_at: /at } }
                """
            if let otherInput { options.inputYAML?.append("\n  - { topic: \(otherInput) }") }
            options.extraYAML = """
                partitions: 1
                identity: {}
                erasure: { within: 30d, max_per_hour: \(maxErasures) }
                attributes: { marketing: consent }
                cockpit: { socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)" }
                deliver: { folder: "\(files.url("queues").path)" }
                \(hasBackupFolder ? "backup: { folder: \"\(files.url("backups").path)\" }" : "")
                """
        }

        var yaml: String {
            let topic = fixture.outputs.deadLetters
            return fixture.yaml(configure).replacing(topic, with: topic + deadLetterSuffix)
        }

        private func send(_ number: Int, _ customer: String, _ kind: String = "sale", _ more: String = "") throws {
            let json =
                #"{"kind":"\#(kind)","who":"\#(customer)","no":\#(number),"tax":"1","total":"10","at":"\#(time)"\#(more)}"#
            try fixture.producer().send([NewRecord("order", json)], to: fixture.inputs[0])
        }

        /// Runs the daemon until it has applied everything, and returns its log.
        @discardableResult private func run(
            _ arguments: String..., kills: Bool = false, _ body: (() throws -> Void)? = nil
        )
            throws -> String
        {
            let daemon = try fixture.startDaemon(configure, arguments: arguments).awaitReady()
            if let body {
                try drain()
                try body()
            }
            try drain()
            // A catch-up ends only some time after its last record.
            try wait(for: "the catch-up", context: daemon.status) { daemon.status.contains(" 1 shard, ") }
            if kills { try daemon.kill9() } else { try daemon.stop() }
            return daemon.log
        }

        /// Waits until every record is applied, and returns the shard's offset. It may stop short of a transaction marker.
        @discardableResult private func drain() throws -> Int64 {
            let (outputs, intake) = (fixture.outputs, "\(fixture.group)-intake")
            var end: Int64 = 0
            for topic in [fixture.inputs[0], outputs.requests, outputs.events, outputs.relay, outputs.events] {
                guard let last = try fixture.read(topic).last else { continue }
                let group = try GroupOffsetClient(
                    fixture.cluster.bootstrap, group: topic == outputs.events ? fixture.group : intake)
                try wait(for: "\(topic) to be read") {
                    group.committed([last.partition])?[last.partition] ?? 0 > last.offset
                }
                end = last.offset + 1
            }
            return end
        }

        private func expire(_ topic: String, before offset: Int64 = -1) throws {
            let admin = try KafkaAdmin(fixture.cluster.options)
            defer { admin.close() }
            try admin.deleteRecords(before: [(TopicPartition(topic: topic, partition: 0), offset)])
        }

        private func snapshots() throws -> Set<String> {
            let names = try FileManager.default.contentsOfDirectory(atPath: fixture.folder.url.path)
            return Set(names.filter { $0.hasSuffix(".snapshot") })
        }

        private func deleteSnapshots() throws {
            for name in try snapshots() { try FileManager.default.removeItem(at: fixture.folder.url(name)) }
        }

        private func customers(_ columns: String) throws -> [String] {
            let path = files.url("now").path
            try rfmd("backup", path)
            let fields = try Regex(#""(?:customer_id|\#(columns))":"?([\w.]+)"#, as: (Substring, Substring).self)
            return try rfmd("query", "--state", path, "--json").split(separator: "\n").filter { $0.hasPrefix("{") }
                .map { $0.matches(of: fields).map(\.1).filter { $0 != "null" }.joined(separator: ",") }.sorted()
        }

        /// Returns the order counts in the profiles that the newest genesis has written.
        private func newestProfiles() throws -> [String: String] {
            let records = try fixture.read(fixture.outputs.profiles)
            var orders: [String: String] = [:]
            for record in records where record.headers == records.last?.headers {
                let match = record.valueText.firstMatch(of: /"orders_total":(\d+)/)
                orders[String(decoding: record.key ?? [], as: UTF8.self)] = match.map { String($0.1) }
            }
            return orders
        }

        /// The running daemon makes the restore wait, with its files staged.
        private func expectNoCopiesAfterAKilledRestore() throws {
            let script = """
                cd "$1" && mkdir "$2" || exit
                TMPDIR="$1/$2" "$0" restore now --config rfmd.yaml --yes > log 2>&1 &
                while kill -0 $! && ! grep -qs 'waiting for' log; do sleep 0.1; done
                ls "$2"; kill -9 $!; cat log
                """
            let result = try Command.run("/bin/sh", ["-c", script, Repository.binary(), files.url.path, "it's $x"])
            #expect(result.outputText.hasPrefix("rfmd-"), "\(result.outputText)")
            try wait(for: "the copies to be removed") { rmdir(files.url("it's $x").path) == 0 || errno == ENOENT }
        }

        @Test(arguments: [false, true]) func aRebuildContinuesFromTheNewestState(isBackup: Bool) throws {
            fixture.hasProfiles = isBackup
            for (number, id) in ["erased", "old", "new", "refuses"].enumerated() { try send(number, id) }
            try run()
            if isBackup { try rfmd("backup") }
            try run(kills: true) { [self] in
                try send(10, "refuses", "sale", #","mail":false"#)
                try rfmd("erase", "erased", "--yes")
                try rfmd("merge", "old", "new", "--yes")
                try expire(fixture.outputs.events, before: drain())
                try send(11, "later")
            }
            if isBackup { try deleteSnapshots() }
            let events = try fixture.events().count
            let refused = try fixture.startDaemon(configure)
            #expect(try refused.waitForExit() == 1)
            #expect(refused.log.contains(/Z are missing, and opt-outs and erasures/), "\(refused.log)")
            #expect(try refused.namedRepair().contains(isBackup ? " restore " : " run --rebuild "))
            let log = try run("--rebuild", kills: true)
            #expect(log.contains(/the 2 customers of its newest state. The records from about \S+Z to \S+Z/), "\(log)")
            try run()
            #expect(try customers("orders_total|marketing") == ["later,1", "new,2", "refuses,1,false"])
            if isBackup { #expect(try newestProfiles() == ["later": "1", "new": "2", "refuses": "1"]) }
            #expect(try fixture.events().count == events)
        }

        @Test func aStartWithoutAnyRecordPointsToTheBackup() throws {
            try send(1, "ann")
            try run(kills: true)
            try rfmd("backup")
            try expire(fixture.outputs.journal)
            try deleteSnapshots()
            try #require(fixture.read(fixture.outputs.events).first?.offset == 0)
            let refused = try fixture.startDaemon(configure, arguments: ["--rebuild"])
            #expect(try refused.waitForExit() == 1)
            #expect(try refused.namedRepair().contains(" restore "))
            #expect(try !rfmd("recount", "--keep-orders", status: 1).contains("deleted: "))
            #expect(try rfmd("recount").contains("nothing is saved first"))
            try FileManager.default.removeItem(at: fixture.folder.url(".\(fixture.group)-last-recount"))
            let empty = try fixture.startDaemon(configure)
            #expect(try empty.waitForExit() == 1 && empty.log.contains("but a backup"), "\(empty.log)")
        }

        @Test func aRejectedErasureNeedsAReplayEvenAfterARecount() throws {
            for (number, id) in ["ann", "bo", "cy"].enumerated() { try send(number, id) }
            for id in ["ann", "bo"] { try send(0, id, "erase") }
            try send(9, "", "sale")
            try run()
            maxErasures = 9
            try rfmd("recount")
            try run { [self] in
                #expect(try customers("orders_total") == ["bo,1", "cy,1"])
                try expectNoCopiesAfterAKilledRestore()
                try rfmd("dlq", "replay", "--reason", "limit_erasures")
            }
            #expect(try customers("orders_total") == ["cy,1"])
            // Of the four dead letters, two are superseded and one is replayed. Only the fourth moves.
            let old = try files.write(fixture.yaml(configure), to: "old.yaml")
            deadLetterSuffix = "-moved"
            try rfmd("restore", files.url("now").path, "--old-config", old, "--yes")
            #expect(try fixture.read(fixture.outputs.deadLetters + deadLetterSuffix).count == 1)
            try rfmd("dlq", "replay", "--all")
            #expect(try fixture.read(fixture.inputs[0]).count == 8)
        }

        @Test func aRepeatedRecountKeepsManualMerges() throws {
            hasBackupFolder = false
            try send(1, "old")
            try send(2, "new")
            try send(3, "giver")
            try send(4, "giver", "gift", #","to":"new""#)
            try run { [self] in try rfmd("merge", "old", "new", "--yes") }
            try expire(fixture.outputs.requests)
            isCorrected = true
            #expect(try rfmd("recount", "--undo-merge", "giver", status: 1).contains("an input still holds that merge"))
            #expect(try rfmd("recount", "--undo-merge", "new", status: 1).contains("was not merged into another"))
            #expect(try rfmd("recount", "--keep-merges").contains("backup.folder"))
            #expect(try rfmd("recount", "--from-scratch").contains("kept: 1 merge\n  \"old\" into \"new\"\n"))
            #expect(try snapshots() == [] && fixture.cluster.options.topics()[fixture.outputs.journal] == nil)
            let events = try fixture.events().count
            try run()
            #expect(try customers("spend_total") == ["giver,10.00", "new,20.00"])
            #expect(try fixture.events().count == events)
        }

        @Test func aRecountChangesNothingWithoutItsBackupOrItsInputs() throws {
            try send(1, "ann")
            try run()
            let before = try snapshots()
            func expectRefusal(_ texts: String...) throws {
                let refusal = try rfmd("recount", status: 1)
                #expect(texts.allSatisfy(refusal.contains) && !refusal.contains("deleted: "), "\(refusal)")
                #expect(try snapshots() == before)
            }
            _ = try files.write("no folder", to: "backups")
            try expectRefusal("cannot be saved", "--accept-loss")
            try FileManager.default.removeItem(at: files.url("backups"))
            for topic in [fixture.outputs.journal, fixture.outputs.versions] { try fixture.cluster.delete(topic) }
            try expectRefusal("rfmd restore", "--accept-loss")

            // The cluster is lost, and the new input has more records than the old one had.
            hasBackupFolder = false
            for topic in [fixture.outputs.events, fixture.outputs.intake, fixture.inputs[0]] {
                try fixture.cluster.delete(topic)
            }
            try fixture.cluster.create(fixture.inputs, partitions: 1)
            for number in 2...3 { try send(number, "bo") }
            try expectRefusal("was lost", "rfmd restore")
            #expect(try !rfmd("recount", "--accept-loss").contains("no records have been deleted"))
            try run()
            #expect(try customers("orders_total").contains("bo,2"))
        }

        /// An earlier release has left its note of the rebuild on another machine.
        @Test(arguments: [false, true]) func aRecountFindsTheOrdersOfAnInputReplacedWithoutATrace(restores: Bool) throws
        {
            // The shop began five days ago, and Ann ordered two days later.
            emitFrom = ISO8601DateFormatter().string(from: Date().addingTimeInterval(-5 * 86_400))
            time = ISO8601DateFormatter().string(from: Date().addingTimeInterval(-3 * 86_400))
            for number in 1...3 { try send(number, "ann") }
            try run()
            emitFrom = "first-start"
            try fixture.cluster.delete(fixture.inputs[0])
            try fixture.cluster.create(fixture.inputs, partitions: 1)
            try send(4, "bo")
            try run("--rebuild")
            let tombstone = NewRecord(key: Array("replaced-source".utf8), value: nil)
            try fixture.producer().send([tombstone], to: fixture.outputs.intake)
            if restores {
                try rfmd("backup", files.url("saved").path)
                try rfmd("restore", files.url("saved").path, "--yes")
                let daemon = try fixture.startDaemon(configure).awaitReady()
                try daemon.awaitLog("restore_caught_up")
                try daemon.stop()
            }
            let refusal = try rfmd("recount", status: 1)
            #expect(refusal.contains("3 orders that the inputs lack") && !refusal.contains("deleted: "), "\(refusal)")
            #expect(try rfmd("recount", "--keep-orders").contains("kept: 3 orders"))
        }

        /// The input of clicks begins before Ann's orders, which therefore look like ones that the mapping now skips.
        @Test func aRecountFindsTheOrdersOfAnInputReplacedBesideAnOlderOne() throws {
            let (clicks, opening) = ("\(fixture.name).clicks", Date().addingTimeInterval(-5 * 86_400))
            otherInput = clicks
            emitFrom = ISO8601DateFormatter().string(from: opening)
            time = ISO8601DateFormatter().string(from: opening.addingTimeInterval(2 * 86_400))
            try fixture.cluster.create([clicks], partitions: 1)
            let click = #"{"type":"click","event_id":"e","customer_id":"cy","occurred_at":"\#(emitFrom)"}"#
            let timestamp = Int64(opening.timeIntervalSince1970) * 1_000
            try fixture.producer().send([NewRecord("cy", click, timestamp: timestamp)], to: clicks)
            for number in 1...3 { try send(number, "ann") }
            try run()
            emitFrom = "first-start"
            try fixture.cluster.delete(fixture.inputs[0])
            try fixture.cluster.create(fixture.inputs, partitions: 1)
            try send(4, "bo")
            try run("--rebuild")
            #expect(
                try !FileManager.default.contentsOfDirectory(atPath: fixture.folder.url.path).contains {
                    $0.contains("replaced")
                })
            let refusal = try rfmd("recount", status: 1)
            #expect(refusal.contains("an input was recreated") && !refusal.contains("deleted: "), "\(refusal)")
        }

        /// Once `rfm.events` has been trimmed, nothing shows that the former mapping took the order from this input.
        @Test func aRecountDropsAnOrderThatTheCorrectedMappingSkips() throws {
            try send(1, "tester", "test")
            try run()
            try expire(fixture.outputs.events, before: drain())
            isCorrected = true
            #expect(try rfmd("recount").contains("deleted: the former state"))
        }

        /// The running daemon makes the recount wait after it has checked the inputs.
        @Test func aRecountStopsIfRetentionOvertakesIt() throws {
            for number in 1...2 { try send(number, "ann") }
            let daemon = try fixture.startDaemon(configure).awaitReady()
            try drain()
            let recount = try DaemonProcess(fixture.yaml(configure), subcommand: "recount", arguments: [])
            try recount.awaitLog("waiting for the members")
            try expire(fixture.inputs[0], before: 1)
            try daemon.stop()
            #expect(try recount.waitForExit() == 1)
            #expect(recount.log.contains("--keep-orders") && !recount.log.contains("deleted: "), "\(recount.log)")
            #expect(try customers("orders_total") == ["ann,2"])
        }

        @Test func aKilledRecountKeepsTheOrdersThatTheInputsHaveLost() throws {
            try send(1, "ann", "sale", #","also":"cookie""#)
            try send(2, "ann")
            try send(3, "old")
            try run { [self] in
                let rows = try files.write(
                    "order_id,customer_id,date,total\n90,imported,\(time),5.00\n", to: "old.csv")
                try rfmd("import", rows, "--zone", "UTC", "--currency", "USD", "--send")
                try expire(fixture.inputs[0])
                try send(2, "ann")
                try send(4, "tester", "test")
                try send(5, "cookie")
                try send(6, "new")
                try rfmd("merge", "old", "new", "--yes")
            }
            isCorrected = true
            fixture.hasProfiles = true
            let killed = try DaemonProcess(
                fixture.yaml(configure), subcommand: "recount", arguments: ["--keep-orders", "--keep-merges"])
            while killed.isRunning && !killed.log.contains("deleted: the former state") { usleep(2_000) }
            try killed.kill9()
            #expect(killed.log.contains(/saved: .*rfmbackup/) && killed.log.contains("kept: 3 orders"), "\(killed.log)")
            #expect(try rfmd("recount", "--accept-loss", status: 1).contains("--keep-orders"))
            try rfmd("recount", "--keep-orders", "--keep-merges")
            try run { [self] in
                try wait(for: "the catch-up to end") { try newestProfiles().count == 4 }
                #expect(try newestProfiles() == ["ann": "3", "imported": "1", "new": "2", "tester": "0"])
                try send(90, "", "refund")
            }
            let left = try FileManager.default.contentsOfDirectory(atPath: fixture.folder.url.path)
            #expect(!left.contains { $0.hasPrefix("recount-") })
            #expect(
                try customers("orders_total|spend_total") == [
                    "ann,3,21.00", "imported,1,4.00", "new,2,11.00", "tester,0,0.00",
                ])
        }
    }
}
