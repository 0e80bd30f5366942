// Waits until the cockpit shows what an import has sent, so that a list that is exported next is complete.
import Codec
import Config
import HTTPServer
import Intake
import Model
import Offline
import Queries
import Refits
import Reporting
import Settings
import Threads
import Worker

package enum ImportArrival {
    /// How long each step may take.
    private static let stepMilliseconds: Int64 = 10_000

    /// Returns a warning if a running rfmd needs longer, and otherwise an empty string.
    ///
    /// It waits only on the embedded log. With Kafka, an import needs no ACLs for the daemon's group and journal.
    package static func wait(_ configuration: Configuration) -> String {
        guard configuration.settings.ownsAllTopics else { return "" }
        let client = configuration.brokers(instance: "import")
        guard (try? client.groupHasMembers()) == true else { return "" }
        if (try? arrives(configuration, client)) == true { return "" }
        return "Warning: rfmd is still reading the import, so lists are incomplete until `rfmd status` shows no lag\n"
    }

    private static func arrives(_ configuration: Configuration, _ client: any Brokers) throws -> Bool {
        if try BacklogCheck.partition(configuration) != nil { return false }
        // The state of each linked id passes through the intake and the workers once more.
        let relay = try client.topics().partitions(of: configuration.outputs.relay)
        let intake = try client.ofIntake.reader()
        defer { intake.close() }
        if configuration.identity != nil {
            guard try intake.lag(in: relay, timeout: stepMilliseconds).isEmpty,
                try BacklogCheck.partition(configuration) == nil
            else { return false }
        }
        let cockpit = CockpitClient(configuration)
        guard cockpit.isReachable else { return true }
        let reader = try client.reader()
        defer { reader.close() }
        var committed: [UInt64] = []
        for journal in try client.topics().partitions(of: configuration.outputs.journal) {
            committed.append(try reader.lastRecord(ofJournal: journal)?.batch ?? 0)
        }
        let clock = TrustedClock()
        let deadline = TrustedClock.monotonic() + stepMilliseconds
        while true {
            let shown = try shownBatches(cockpit)
            if shown.elementsEqual(committed, by: { $0 >= $1 }) { return true }
            if TrustedClock.monotonic() > deadline { return false }
            clock.sleep(50)
        }
    }

    /// Returns the number of the last batch that the cockpit has replayed, for each shard in order.
    private static func shownBatches(_ cockpit: CockpitClient) throws -> [UInt64] {
        let status = try cockpit.send(HTTPRequest("/v1/status")).body
        let batches = Document.reading(status) { root -> [UInt64] in
            root.elements("shards").compactMap { UInt64($0.member("batch")?.asText ?? "") }
        }
        return batches ?? []
    }
}
