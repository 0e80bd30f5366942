// One destination's state and counts, as /status, /metrics and `rfmd deliver status` report them. A destination is a
// webhook, chat or marketing system to which the sender (`rfmd deliver`) passes events.
import Codec
import Config
import Delivery
import Model
import Reporting

package struct DestinationStatus: Sendable {
    package var name: String
    package var kind: String
    /// `ok`, `standby`, `stalled`, or the name of a pause. `rfmd deliver status` also uses `stopped` and `unknown`.
    package var state: String
    package var reason: String?
    /// The queue's message counts, or nil if the queue cannot be read.
    package var counts: QueueCounts?
    package var lag: Int64?
    /// The age of the oldest message that still awaits delivery.
    package var oldestSeconds: Int64?
    /// The number of messages that count towards `queueLimit`.
    package var fill: Int64 = 0
    package var queueLimit = Int.max
    /// When events were last lost to retention, in ms.
    var lostAt: Int64?
    var responses: [String: Int64] = [:]
    package var actions: [DeliveredActions] = []
    package var undelivered: [UndeliveredActions] = []
    package var drought: Drought?
    package var held: HeldMessages?
    var missingSecret: MissingSecret?
    /// What the receiver may never get, because an earlier sender's work was not continued.
    var omissions: [HealthProblem] = []

    package static let standby = "standby"

    package var isFull: Bool { fill >= queueLimit }

    /// The actions that were skipped because their inbox or account had had enough.
    package var inboxSkips: (again: Int64, cap: Int64) {
        actions.reduce((0, 0)) { ($0.0 + $1.skippedAgain, $0.1 + $1.skippedCap) }
    }

    /// Describes the state if it fails the readiness. Throttling does not, but may become a `drought`.
    var problem: String? {
        ["ok", "throttled", Self.standby].contains(state) ? nil : state + (reason.map { ": \($0)" } ?? "")
    }

    /// A pause says better why nothing is accepted.
    package var droughtProblem: HealthProblem? {
        let review = "'rfmd deliver list \(name) --all' shows the messages"
        let discard = "to give them up, run 'rfmd deliver discard \(name) --all'"
        switch drought {
        case .noAddresses?:
            return HealthProblem(
                .addressesMissing, about: name,
                "the last \(Drought.runLength) messages for the destination '\(name)' were not sent, because they had no address"
                    + (kind == KindName.webhook.name ? ", or lacked a value for its body" : ""),
                remedy: "\(review); import what they lack, and run 'rfmd deliver retry \(name) --all'; \(discard)")
        case .nothingAccepted(let since, let status)? where problem == nil:
            let answer = status.map { "its last answer was HTTP \($0)" } ?? "its last request got no answer"
            // A discard leaves the waiting messages.
            let ending = counts?.waiting ?? 0 > 0 ? "rfmd keeps trying" : discard
            return HealthProblem(
                .nothingDelivered, about: name,
                "the destination '\(name)' has accepted nothing since \(CivilTime.text(since)), and \(answer)",
                remedy: "check the account and its quota at the receiver; \(review); \(ending)")
        default: return nil
        }
    }

    package static func json(_ statuses: [DestinationStatus], orphans: [OrphanedMessages], isActive: Bool? = nil)
        -> String
    {
        let objects = statuses.map { status in
            let counts = QueueCounts.all.map { "\"\($0.name)\":\(status.counts?[keyPath: $0.count] ?? 0)" }
            let actions = status.actions.map {
                """
                {"playbook":\($0.playbook.quotedJSON),"phase":\($0.phase.quotedJSON),"arm":\($0.arm.quotedJSON),\
                "delivered":\($0.count),"skipped_again":\($0.skippedAgain),"skipped_cap":\($0.skippedCap)}
                """
            }
            var ending = actions.isEmpty ? "" : ",\"actions\":[\(actions.joined(separator: ","))]"
            let undelivered = status.undelivered.map {
                "{\"playbook\":\($0.playbook.quotedJSON),\"cause\":\"\($0.cause.rawValue)\",\"count\":\($0.count)}"
            }
            if !undelivered.isEmpty { ending += ",\"undelivered\":[\(undelivered.joined(separator: ","))]" }
            if let held = status.held { ending += ",\"held\":\(held.count),\"held_for\":\"\(held.cause.rawValue)\"" }
            if let kind = status.droughtProblem?.kind { ending += ",\"problem\":\"\(kind.rawValue)\"" }
            return """
                {"name":\(status.name.quotedJSON),"kind":"\(status.kind)","state":\(status.state.quotedJSON),\
                "reason":\(status.reason?.quotedJSON ?? "null"),"counts":{\(counts.joined(separator: ","))},\
                "lag":\(status.lag?.description ?? "null"),"oldest_seconds":\(status.oldestSeconds?.description ?? "null"),\
                "is_full":\(status.isFull)\(ending)}
                """
        }
        let orphaned = orphans.map(\.json).joined(separator: ",")
        let role = isActive.map { ",\"is_active\":\($0)" } ?? ""
        return "{\"destinations\":[\(objects.joined(separator: ","))],\"orphaned\":[\(orphaned)]\(role)}"
    }
}

extension DestinationStatus {
    package init(name: String, kind: String, state: String, queueLimit: Int) {
        (self.name, self.kind, self.state, self.queueLimit) = (name, kind, state, queueLimit)
    }
}

extension HealthProblem {
    /// `queue` is the queue's path, if deleting that file makes the destination begin again.
    init(gapOf destination: Destination, at time: Int64, queue: String?) {
        let name = destination.name
        let text =
            "the destination '\(name)' may lack events from before \(CivilTime.text(time)), because an earlier sender "
            + "had it, and this one began without that sender's queue"
        let select = "send those that it lacks with 'rfmd deliver retry \(name) --since TIME'"
        var ways: [String] = []
        if destination.startsAtEarliest {
            ways.append("they are in doubt now, so \(select)")
        } else if let queue {
            let result = destination.kind.traits.deduplicatesEvents ? "" : ", and then \(select)"
            ways.append(
                "to send them, stop the sender, delete \(queue)*, and start it with 'start: earliest' for '\(name)'\(result)"
            )
        }
        if !destination.kind.isChat && !destination.kind.traits.messagesCustomers {
            ways.append("to send only each customer's present state, run 'rfmd deliver sync \(name)'")
        }
        ways.append("to do without them, run 'rfmd deliver retry \(name)'")
        self.init(.messagesMissed, about: name, text, remedy: ways.joined(separator: "; "))
    }

    init(unfinishedSyncOf name: String) {
        let text = "the sync of the destination '\(name)' was unfinished when another sender took over"
        self.init(
            .messagesMissed, about: name, text,
            remedy: "run 'rfmd deliver sync \(name)' again, on the active sender's machine")
    }
}
