// Finds the erase requests and the merges that `rfmd recount` would lose. A recount deletes all state, including the
// requests topic and the aliases (the ids that were merged into another customer).
import Codec
import Config
import Delivery
import Intake
import KafkaTransport
import Model
import Offline
import Options
import TextIO
import Worker

struct RecountLosses {
    /// The erase requests that have not been carried out, according to the topic of erased ids.
    private var erasures: [(id: String, offset: Int64)] = []
    private(set) var manualMerges: [[String]] = []
    /// These are never kept, because a wrong mapping may have made them.
    private var inputMerges: [[String]] = []
    /// True if an erase request was rejected because its id is an alias. A recount may lose the merge that created the
    /// alias, and would then accept the request on reading it again.
    private var mayEraseAlias = false
    /// Whether the requests and relay topics, which carry erase requests and merges, belong to this consumer group.
    /// Only then may a recount delete them.
    private(set) var ownsTopics: Bool
    private(set) var aliases: [AliasTable.Alias] = []

    init(_ configuration: Configuration) throws(TextFailure) {
        ownsTopics = configuration.identity != nil || configuration.erasure != nil
        if configuration.sources.isEmpty { return }
        let topics = try LiveTopics(configuration, forIdentity: true)
        defer { topics.close() }
        if topics.counts[topics.outputs.requests] == nil && !ownsTopics { return }
        aliases = try topics.aliasList()
        // `identity` may have been removed in order to undo all merges.
        ownsTopics = ownsTopics || !aliases.isEmpty
        guard ownsTopics else { return }
        let (erased, table, document) = (try topics.erased(), AliasTable(aliases), Document())
        var pairs = aliases.filter { $0.isExplicit && !$0.isFromInput }.map { [$0.id, $0.into] }
        var pending: [(id: String, offset: Int64)] = []
        try topics.forEachRecord(of: topics.outputs.requests) { record, _ in
            guard let root = record.value.flatMap({ document.read($0) }), root.isObject,
                let type = root.member("type"), type.isString, let customer = root.member("customer_id"),
                !customer.isContainer
            else { return }
            let id = Array(customer.bytes)
            if type.asText == "erase" {
                let isDone = erased[id].map { $0.cutoff >= record.timestamp ?? Int64.min } ?? false
                if !isDone { pending.append((customer.asText, record.offset)) }
            } else if type.asText == "merge", let into = root.member("into"), !into.isContainer {
                let other = Array(into.bytes)
                let namesErased = [id, other].contains { erased[$0]?.covers(record.timestamp ?? Int64.min) == true }
                if !namesErased && table.survivor(of: id) != table.survivor(of: other) { pairs.append([id, other]) }
            }
        }
        erasures = pending
        var seen: Set<[[UInt8]]> = []
        func text(_ pair: [[UInt8]]) -> [String] { pair.map { String(decoding: $0, as: UTF8.self) } }
        manualMerges = pairs.filter { seen.insert($0).inserted }.map(text)
        inputMerges = aliases.filter(\.isFromInput).map { text([$0.id, $0.into]) }
        if !(manualMerges + inputMerges).isEmpty { mayEraseAlias = try topics.hasDeadLetter(.erasesAlias) }
    }

    func check(acceptsLoss: Bool) throws(TextFailure) {
        if acceptsLoss { return }
        if mayEraseAlias {
            throw TextFailure(
                text:
                    "an erase request was refused because it names a merged id (rfmd dlq list --reason erases_alias). The recount "
                    + "may forget that merge, and then erase the id's orders permanently. Use --accept-loss to continue anyway"
            )
        }
        if erasures.isEmpty { return }
        let offsets = erasures.prefix(10).map { String($0.offset) }.joined(separator: ", ")
        throw TextFailure(
            text:
                "an erase request has not been carried out, and would be lost (requests topic, offset \(offsets)). "
                + "Start the daemon with 'erasure' configured, and replay the request if it is a dead letter (rfmd dlq list), or use --accept-loss"
        )
    }

    /// Requests the merges again, and then deletes the earlier requests, so that a kill loses none.
    func requestMergesAgain(_ client: any Brokers, in topic: String) throws(TransportFailure) {
        let partition = TopicPartition(topic: topic, partition: 0)
        let end = try client.reader().range(of: partition).end
        let requests = manualMerges.map { ids in
            let members = "\"customer_id\":\(ids[0].quotedJSON),\"into\":\(ids[1].quotedJSON)"
            return (Array(ids[0].utf8), Array("{\"type\":\"merge\",\"event_id\":\"rfmd-recount\",\(members)}".utf8))
        }
        try client.write(requests, to: topic, header: ("rfm-backfill", "true"))
        try client.admin().deleteRecords(before: [(partition, end)])
        printOut("kept: \(manualMerges.count.counted("merge"))\n")
        for ids in manualMerges { printOut("  \(ids[0].quotedJSON) into \(ids[1].quotedJSON)\n") }
    }

    /// Returns the commands that restore what is lost.
    func commands(_ invocation: Invocation) -> String {
        let merges = inputMerges + (invocation.flags.contains("keep-merges") ? [] : manualMerges)
        var lines: [String] = []
        if !erasures.isEmpty { lines.append("These erasures are lost. Repeat them after the next start:") }
        lines += erasures.map { "  " + invocation.suggestedCommand(["erase", "--yes"], operands: [$0.id]) }
        if !merges.isEmpty {
            lines.append("These merges are lost, unless an input still holds them. Repeat them after the next start:")
        }
        lines += merges.map { "  " + invocation.suggestedCommand(["merge", "--yes"], operands: $0) }
        return lines.map { "\($0)\n" }.joined()
    }
}
