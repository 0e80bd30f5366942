// Logs what happens to one destination, and counts its receiver's responses. A destination is a webhook, chat or
// marketing system to which the sender (`rfmd deliver`) passes events. The log names the destination, never its URL.
import Delivery
import Synchronization
import Telemetry

final class DestinationLog: Sendable {
    private let name: String
    private let logger: Logger
    private let counts = Mutex<[String: Int64]>([:])

    init(_ name: String, _ logger: Logger) { (self.name, self.logger) = (name, logger) }

    /// The response counts, keyed by verdict name.
    var responses: [String: Int64] { counts.withLock { $0 } }

    func record(_ event: DeliveryEvent) {
        let destination = ("destination", name)
        switch event {
        case .response(let verdict): counts.withLock { $0[verdict.name, default: 0] += 1 }
        case .beginsTopic(let topic, let atEnd):
            logger.notice(
                .destinationBeginsTopic, "a destination is reading a topic for the first time",
                [destination, ("topic", topic), ("from", atEnd ? "end" : "beginning")])
        case .lost(let partition, let count):
            logger.log(
                .error, .deliveryEventsLost, "events were deleted before they were read",
                [destination, ("partition", "\(partition)"), ("offsets", String(count))], id: "lost \(name)")
        case .topicReplaced(let partition):
            logger.log(
                .warning, .deliveryTopicReplaced, "a topic was replaced: reading it from the beginning",
                [destination, ("partition", "\(partition)")], id: "replaced \(name)")
        case .unreadable(let topic, let offset):
            logger.log(
                .warning, .deliveryRecordSkipped, "skipping a record that is not an rfmd event",
                [destination, ("topic", topic), ("offset", String(offset))], id: "unreadable \(name)")
        case .unknownDestination(let name):
            let remedy = "add it and reload, or see 'rfmd deliver status'; its actions wait in a queue of that name"
            logger.log(
                .warning, .destinationUnknown, "an action's destination is not in the sender's file",
                [("destination", name), ("remedy", remedy)], id: "unknown \(name)")
        case .orphaned(let messages):
            logger.log(
                .warning, .messagesOrphaned, "messages wait for a destination that is not configured",
                [destination, ("reason", messages.problem), ("remedy", messages.remedy)], id: "orphaned \(name)")
        case .moved(let count, let successor):
            logger.notice(
                .messagesMoved, "a removed destination's messages were moved",
                [destination, ("to", successor), ("messages", String(count))])
        case .loadsTable(let reason):
            logger.notice(.tableLoading, "loading all profiles into a table", [destination, ("reason", reason)])
        case .rowSkipped(let partition, let offset):
            logger.log(
                .warning, .tableRowSkipped, "skipping a record that PostgreSQL cannot store",
                [destination, ("partition", "\(partition)"), ("offset", String(offset))], id: "row \(name)")
        case .paused(let pause):
            logger.log(
                .warning, .destinationPaused, "a destination is paused",
                [destination, ("state", pause.name)] + (pause.reason.map { [("reason", $0)] } ?? []),
                id: "paused \(name) \(pause.name)")
        case .resumed: logger.notice(.destinationResumed, "a destination has resumed", [destination])
        case .refused(let count, let reason):
            logger.log(
                .warning, .deliveryRefused, "the destination refused messages",
                [destination, ("messages", String(count)), ("reason", reason)], id: "refused \(name)")
        case .inDoubt(let count, let reason):
            logger.log(
                .warning, .deliveryInDoubt, "messages may or may not have arrived",
                [destination, ("messages", String(count)), ("reason", reason)], id: "in doubt \(name)")
        case .setAside(let reason):
            logger.log(
                .warning, .deliverySetAside, "a message was set aside after its customer was looked up",
                [destination, ("reason", reason)], id: "set aside \(name)")
        case .contactsUnavailable(let reason):
            logger.log(
                .warning, .contactsUnavailable, "contacts cannot be looked up", [destination, ("reason", reason)],
                id: "contacts \(name)")
        case .stalled(let reason):
            logger.log(
                .error, .destinationStalled, "a destination is stalled", [destination, ("reason", reason)],
                id: "stalled \(name)")
        }
    }
}

extension Verdict {
    static let metricNames = ["done", "slow_down", "unavailable", "unknown", "misconfigured", "gone", "refused"]

    fileprivate var name: String {
        switch self {
        case .done: "done"
        case .slowDown: "slow_down"
        case .unavailable: "unavailable"
        case .unknown: "unknown"
        case .misconfigured: "misconfigured"
        case .gone: "gone"
        case .refused, .rejected: "refused"
        }
    }
}
