// `rfmd deliver status` reads the message counts from each destination's queue, and, if the sender is running, asks it
// for each destination's pause state and lag. A destination is a webhook, chat or marketing system to which the sender
// (`rfmd deliver`) passes events.
import Config
import Delivery
import Folders
import HTTPServer
import Hosting
import Intake
import Model
import Options
import Reporting
import SQLite
import SenderService
import Settings
import TextIO
import Threads

extension DeliverCommand {
    func status() throws(TextFailure) {
        let folder = try QueueFolder(configuration)
        let (isRunning, referral) = (SenderLock.isHeld(in: folder.path), referral)
        let isActive = referral == nil ? isSenderActive : false
        var statuses = configuration.settings.destinations.map { settings in
            var destination = Destination(name: settings.name.value, kind: settings.kind)
            destination.contact = settings.contact(socket: configuration.settings.cockpit.socket.value)
            var status = DestinationStatus(
                name: settings.name.value, kind: settings.kind.name, state: isRunning ? "unknown" : "stopped",
                queueLimit: settings.queueLimit ?? destination.queueLimit)
            // A standby's queues are out of date.
            if isActive == false { return status }
            do throws(TextFailure) { try addCounts(to: &status, from: folder) } catch {
                (status.state, status.reason) = ("stalled", error.text)
            }
            status.fill = status.counts.map(destination.fill) ?? 0
            return status
        }
        if isRunning { addSenderStates(to: &statuses) }
        let orphans = isActive == false ? [] : QueueFolder.orphans(in: folder.path, configured: names)
        if invocation.flags.contains("json") {
            return printOut(DestinationStatus.json(statuses, orphans: orphans, isActive: isActive) + "\n")
        }
        let orphanLines = orphans.map { "\($0.destination): \($0.text)\n" }.joined()
        guard !statuses.isEmpty else {
            return printOut(
                "\(invocation.configPath) has no destinations. See docs/events/delivery.md.\n\(orphanLines)")
        }
        let header = ["destination", "kind", "state"] + QueueCounts.all.map(\.name) + ["lag", "oldest"]
        let rows = statuses.map { status -> [String] in
            let counts = QueueCounts.all.map { status.counts?[keyPath: $0.count].description ?? "-" }
            let rest = [status.lag?.description ?? "-", status.oldestSeconds.map { "\($0) s" } ?? "-"]
            return [status.name, status.kind, status.state] + counts + rest
        }
        for line in TextTable.lines([header] + rows) { printOut(line + "\n") }
        for status in statuses {
            if let reason = status.reason { printOut("\(status.name): \(ShellText.escaped(reason))\n") }
            if case (let again, let cap) = status.inboxSkips, again + cap > 0 {
                printOut(
                    "\(status.name): skipped because accounts share an inbox, or a paused campaign had reached them: "
                        + "\(again) for a campaign that they had already received, and \(cap) for the contact cap\n")
            }
            if let held = status.held {
                printOut("\(status.name): rfmd holds \(held.count.counted("message")): \(held.cause.reason)\n")
            }
            if let problem = status.droughtProblem { printOut(problem.line + "\n") }
            if status.isFull {
                printOut("\(status.name): the queue is full, so newer events are waiting in their topics\n")
            }
        }
        printOut(orphanLines)
        let health = try? StatusBoard(hasAllServices: false).status(
            of: .sender, at: configuration.settings.deliver.listen)
        for problem in health?.problems ?? [] where problem.kind == .messagesMissed { printOut(problem.line + "\n") }
        if let referral {
            printOut(referral + "\n")
        } else if let orphan = orphans.first {
            step("list the messages that wait for it", "list", orphan.destination).show()
        } else if let gone = statuses.first(where: { $0.state == "gone" }) {
            step("resume the destination once its URL works again", "retry", gone.name).show()
        } else if statuses.contains(where: { ($0.counts?.refused ?? 0) + ($0.counts?.inDoubt ?? 0) > 0 }) {
            step("list the messages that were refused or are in doubt", "list").show()
        } else if !isRunning {
            senderStep.show()
        }
    }

    private func addCounts(to status: inout DestinationStatus, from folder: QueueFolder) throws(TextFailure) {
        guard let queue = try folder.existingQueue(status.name) else {
            status.counts = QueueCounts()
            return
        }
        let now = TrustedClock.systemClocks().real
        try queue.explainingFailure { () throws(DatabaseFailure) in
            (status.counts, status.actions) = (try queue.counts(), try queue.deliveredActions())
            status.oldestSeconds = try queue.oldestQueuedAt(now: now).map { max(0, now - $0) / 1_000 }
            (status.undelivered, status.drought) = (try queue.undeliveredActions(), try queue.drought(now: now))
            if try queue.value(of: .goneAt) != nil { status.state = "gone" }
        }
    }

    private func addSenderStates(to statuses: inout [DestinationStatus]) {
        var hasResponded = false
        configuration.readSenderStatus { status in
            guard let destinations = status.member("destinations") else { return }
            hasResponded = true
            for index in statuses.indices {
                let name = statuses[index].name
                guard let node = destinations.children.first(where: { $0.text(of: "name") == name }) else {
                    statuses[index].reason = "the sender has not loaded this destination yet: reload the sender"
                    continue
                }
                statuses[index].state = node.text(of: "state") ?? "unknown"
                statuses[index].reason = node.text(of: "reason")
                statuses[index].lag = node.text(of: "lag").flatMap { Int64($0) }
                if let count = node.member("held")?.integer,
                    let cause = node.text(of: "held_for").flatMap(HeldMessages.Cause.init)
                {
                    statuses[index].held = HeldMessages(count: Int64(count), cause: cause)
                }
                // A table has no queue, so only the sender knows its counts.
                guard statuses[index].kind == KindName.postgres.rawValue, let counts = node.member("counts") else {
                    continue
                }
                for (name, count) in QueueCounts.all {
                    statuses[index].counts?[keyPath: count] = Int64(
                        counts.children.first { $0.memberName == name }?.integer ?? 0)
                }
            }
        }
        if !hasResponded {
            printError(
                "The sender is running, but is not responding at \(configuration.settings.deliver.listen.value).\n")
        }
    }
}

extension Configuration {
    /// Calls `read` with the JSON of the running sender's /status, unless it does not respond.
    func readSenderStatus(_ read: (Node) -> Void) {
        let text = try? ListenAddress(settings.deliver.listen.value)?.fetch("/status", timeoutMilliseconds: 5_000)
        Document.reading(Array((text ?? "").utf8), read)
    }
}

extension Node {
    /// Returns the member called `name` if it is a string or a number.
    fileprivate func text(of name: StaticString) -> String? {
        member(name).flatMap { $0.isString || $0.isNumber ? $0.asText : nil }
    }
}
