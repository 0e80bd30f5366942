// Tests how fits reach the daemons of a group: through a manual or a scheduled `rfmd fit`, across kills and restarts,
// and with new rules. A fit is the churn model and statistics that rfmd has learned from a shop's data.
import Codec
import Foundation
import Model
import Rules
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct FitDistribution {
        private static func yaml(
            _ fixture: DaemonFixture, instance: String = "a", preset: String = "adaptive",
            emitFrom: String = "earliest",
            _ more: String = ""
        ) -> String {
            fixture.yaml {
                ($0.instance, $0.preset, $0.emitFrom) = (instance, preset, emitFrom)
                $0.extraYAML = """
                    http: { listen: "127.0.0.1:0" }
                    cockpit: { socket: \(fixture.folder.url("no-cockpit").path) }
                    \(more)
                    """
            }
        }

        private func run(_ fixture: DaemonFixture, _ yaml: String, _ arguments: String...) throws -> Command {
            try Command.run(
                try Repository.binary(), arguments + ["--config", try fixture.folder.write(yaml, to: "command.yaml")])
        }

        /// Returns the id of the fit that a command has published.
        private func publishedID(_ run: Command) throws -> String {
            let match = run.outputText.firstMatch(of: /Published the fit (\w+)/)
            return String(try #require(match, "\(run.outputText)\(run.errorText)").1)
        }

        /// Sends eight months of events from 400 customers, and returns the generator so that the caller can send more.
        @discardableResult
        private func sendHistory(_ fixture: DaemonFixture) throws -> EventGenerator {
            var generator = EventGenerator(seed: 7, customers: 400, meanInterval: 3_600_000)
            try fixture.producer().send((0..<6_000).map { _ in generator.next() }, to: fixture.inputs[0])
            return generator
        }

        /// Returns the rules versions that each shard has used, in order, since its latest genesis. A genesis is the
        /// first batch of a shard's journal, the log of its committed batches.
        private func versions(_ fixture: DaemonFixture, _ collector: JournalCollector) throws -> [[Version]] {
            let (entries, stored) = try collector.catchUp(fixture)
            return entries.values.map { shard in
                let records = shard.map(\.record).filter { $0.genesis == shard.last?.record.genesis }
                let digests = [records[0].version] + records.flatMap(\.slices).filter(\.installsVersion).map(\.version)
                return digests.compactMap { stored[$0]?.withUnsafeBytes { Version(encoded: $0) } }
            }
        }

        private func awaitFit(_ id: String, _ fixture: DaemonFixture, _ collector: JournalCollector) throws {
            try wait(for: "every shard to use the fit \(id)", seconds: 60) {
                let shards = try versions(fixture, collector)
                return shards.count == fixture.partitions && shards.allSatisfy { $0.last?.fit?.id == id }
            }
        }

        private func metrics(_ daemon: DaemonProcess) throws -> String {
            let address = daemon.log[try #require(daemon.log.firstRange(of: #/http://127\.0\.0\.1:\d+/#))]
            return try WebResponse.fetch("\(address)/metrics").body
        }

        @Test(.needsKafka) func aFitIsAppliedWhileOneOfTwoDaemonsIsKilled() throws {
            let fixture = try DaemonFixture("fit-kill", partitions: 4)
            fixture.hasGrace = true
            let warning = "warnings: [{ name: risky, when: churn_risk > 0.3 }]"
            let (yaml, otherYAML) = (Self.yaml(fixture, warning), Self.yaml(fixture, instance: "b", warning))
            let generator = try sendHistory(fixture)
            let (survivor, victim) = (try DaemonProcess(yaml), try DaemonProcess(otherYAML))
            try survivor.awaitReady()
            let collector = try JournalCollector(fixture)
            try victim.awaitReady()
            try fixture.awaitDrained(survivor)
            try wait(for: "both daemons to have shards") {
                try [survivor, victim].allSatisfy { try metrics($0).contains("\nrfmd_shards 2\n") }
            }
            try survivor.awaitLog("code=fit_missing")

            let load = LoadGenerator(
                generator, try fixture.producer(), topics: fixture.inputs, count: 100_000, perSecond: 100)
            let applied = try run(fixture, yaml, "fit", "--apply")
            try victim.kill9()
            let first = try publishedID(applied)
            #expect(
                applied.outputText.contains(/would raise [1-9]\d* warnings without sending events/),
                "\(applied.outputText)")
            try awaitFit(first, fixture, collector)
            let second = try publishedID(try run(fixture, yaml, "fit", "--apply", "--horizon", "20d"))
            let restarted = try DaemonProcess(otherYAML).awaitReady()
            try awaitFit(second, fixture, collector)
            try load.stop()
            try fixture.awaitDrained(survivor)
            #expect(try metrics(restarted).contains("rfmd_fit_info{id=\"\(second)\"} 1"))
            for daemon in [survivor, restarted] { try daemon.stop() }

            // A fit that is restored while every daemon is stopped takes effect at the next start.
            #expect(try publishedID(try run(fixture, yaml, "fit", "--restore", first)) == first)
            let last = try DaemonProcess(yaml).awaitReady()
            try awaitFit(first, fixture, collector)
            try last.stop()

            try Auditor(fixture).run(collector)
            let shards = try versions(fixture, collector)
            for shard in shards { #expect(shard.map(\.fit?.id) == [nil, first, second, first]) }
            #expect(try !fixture.read(fixture.outputs.downgrades).isEmpty)
            // The first fit raises warnings without emitting events. The second fit's shorter horizon raises more
            // warnings, and these do emit events.
            let raisedByAFit = try fixture.read(fixture.outputs.warnings).filter {
                $0.valueText.contains("raised.v1") && $0.valueText.contains("\"cause\":{\"kind\":\"version\"")
            }
            #expect(!raisedByAFit.isEmpty)
            for events in Dictionary(grouping: raisedByAFit, by: \.partition).values {
                #expect(events[0].valueText.contains(shards[0][2].digest.short), "\(events[0].valueText)")
            }
        }

        @Test func scheduledFitsArePublishedOrHeldBackAndNewRulesNeedAFit() throws {
            let fixture = try DaemonFixture("fit-timer")
            let yaml = Self.yaml(fixture, emitFrom: "first-start")
            func expectNoNewFit(_ reason: String) throws {
                let run = try run(fixture, yaml, "fit", "--scheduled")
                #expect(run.status == 0 && run.outputText.contains(reason), "\(run.outputText)\(run.errorText)")
            }
            try expectNoNewFit("there is no topic")
            let daemon = try DaemonProcess(yaml).awaitReady()
            let collector = try JournalCollector(fixture)
            try expectNoNewFit("the rules need a model")
            #expect(try run(fixture, yaml, "fit", "--apply").errorText.contains("was not applied"))
            try sendHistory(fixture)
            let first = try publishedID(try run(fixture, yaml, "fit", "--scheduled"))
            try awaitFit(first, fixture, collector)
            try expectNoNewFit("\(first) stays in force")

            // Publish a fit that is old enough for a refit to be due, and that classifies nearly everyone as
            // `high_value`. The refit would move so many customers that it is held back.
            var old = try #require(try versions(fixture, collector)[0].last?.fit)
            old.statistics = old.statistics.mapValues { _ in Model.Decimal(coefficient: 1, scale: 0) }
            let record = FitRecord(old, publishedAt: wallClockMilliseconds() - 31 * CivilTime.millisecondsPerDay)
            try fixture.producer().send(
                [NewRecord(key: Array("fit:\(fixture.group):\(record.fit.id)".utf8), value: record.encoded)],
                to: fixture.outputs.versions)
            try awaitFit(old.id, fixture, collector)
            #expect(try run(fixture, yaml, "fit", "--scheduled").outputText.contains("This refit is held back"))
            try daemon.awaitLog("code=fit_held_back")
            #expect(
                try metrics(daemon).contains("rfmd_fit_held_back 1") && metrics(daemon).contains("info{id=\"\(old.id)"))
            let list = try run(fixture, yaml, "fit", "--list", "--json").outputText
            #expect(list.contains("\"\(old.id)\",\"status\":\"in_force\""), "\(list)")
            let held = String(try #require(list.firstMatch(of: /"(\w+)","status":"held_back"/), "\(list)").1)
            #expect(try run(fixture, yaml, "fit", "--restore", "0123").errorText.contains("there is no fit '0123'"))
            #expect(try publishedID(try run(fixture, yaml, "fit", "--restore", held)) == held)
            try awaitFit(held, fixture, collector)
            #expect(try metrics(daemon).contains("rfmd_fit_held_back 0"))

            func withWarning(_ rule: String) -> String {
                Self.yaml(fixture, emitFrom: "first-start", "warnings: [{ name: w, when: \"\(rule)\" }]")
            }
            let next = withWarning("orders_total > mean(orders_total)")
            #expect(try daemon.reload(withWarning("orders_total > 9")) == nil)
            // A script that applies its own fit before the reload gets exactly that one.
            let file = fixture.folder.url("fit.yaml").path
            #expect(try run(fixture, next, "fit", "--output", file).status == 0)
            let wider = try publishedID(try run(fixture, next, "fit", "--apply", "--from", file))
            #expect(try daemon.reload(next) == nil)
            try awaitFit(wider, fixture, collector)
            try daemon.stop()
            for shard in try versions(fixture, collector) { #expect(shard.dropFirst().allSatisfy { $0.fit != nil }) }
            try collector.stop()
            let restarted = try DaemonProcess(withWarning("spend_total > mean(spend_total)")).awaitReady()
            #expect(restarted.log.contains("code=fit_extending"), "\(restarted.log)")
            try restarted.stop()

            let unfitted = withWarning("spend_total > percentile(spend_total, 60)")
            let extended = try publishedID(try run(fixture, unfitted, "fit", "--extend"))
            #expect(try run(fixture, unfitted, "recount").status == 0)
            let recounted = try DaemonProcess(unfitted).awaitReady()
            for shard in try versions(fixture, JournalCollector(fixture)) { #expect(shard.first?.fit?.id == extended) }
            try recounted.stop()
        }

        /// An installation from an earlier release uses the `four-tier` preset, which needs no fit. Its genesis is in
        /// journal format 2.
        @Test func anEarlierInstallationKeepsItsTopicsAndItsJournalFormat() throws {
            let fixture = try DaemonFixture("fit-none", partitions: 1)
            let yaml = Self.yaml(fixture, preset: "four-tier")
            try DaemonProcess(yaml).awaitReady().stop()
            let stored = try fixture.read(fixture.outputs.journal).first?.value
            var genesis = try #require(stored?.withUnsafeBytes { JournalRecord($0) })
            (genesis.genesis.id, genesis.genesis.hasFixedHashKey) = (Digest(high: 1, low: 2), false)
            try fixture.producer().send(
                [NewRecord(key: nil, value: genesis.seal(after: .zero))], to: fixture.outputs.journal)
            let collector = try JournalCollector(fixture)
            try sendHistory(fixture)
            let daemon = try DaemonProcess(yaml).awaitReady()
            try fixture.awaitDrained(daemon)
            for option in ["--scheduled", "--apply"] {
                #expect(try run(fixture, yaml, "fit", option).outputText.hasPrefix("Nothing to do: no rule"))
            }
            #expect(try run(fixture, yaml, "fit", "--list").outputText == "No fit has been published.\n")
            #expect(try !metrics(daemon).contains("rfmd_fit"))
            #expect(try fixture.brokers.topics()[fixture.outputs.downgrades] == nil)

            #expect(try daemon.reload(Self.yaml(fixture)) == nil)
            #expect(try fixture.brokers.topics()[fixture.outputs.downgrades] == 1)
            try daemon.awaitLog("code=rules_version_activated")
            try daemon.stop()
            fixture.hasGrace = true
            #expect(try Auditor(fixture).run(collector).batches > 1)
            #expect(try fixture.read(fixture.outputs.journal).suffix(2).map(\.value?.first) == [2, 2])
        }
    }
}
