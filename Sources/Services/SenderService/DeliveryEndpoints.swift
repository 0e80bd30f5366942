// The HTTP endpoints of the sender (`rfmd deliver`), which passes events on to webhooks, chats and marketing systems.
// The metric names are a public interface, listed in docs/reference/metrics.md.
import Delivery
import HTTPServer
import Hosting
import Processes
import Reporting
import Telemetry

struct DeliveryEndpoints {
    var statuses: [DestinationStatus]
    /// Whether every running destination has stored its starting offsets.
    var hasStartingOffsets: Bool
    var orphans: [OrphanedMessages] = []
    var clockProblems: [HealthProblem] = []
    /// Whether this is the active one of several senders. Nil without failover.
    var isActive: Bool?

    var status: ServiceStatus {
        var status = ServiceStatus(problems: problems)
        // A sender that is still joining, or cannot join, does not know of an active one.
        if let isActive, isActive || hasStartingOffsets { status.role = isActive ? .active : .standby }
        return status
    }

    func respond(_ request: HTTPRequest) -> HTTPResponse {
        switch request.path {
        case "/metrics": return HTTPResponse(200, metrics, type: MetricsText.contentType)
        case "/health": return status.response
        case "/status":
            return HTTPResponse(
                200, DestinationStatus.json(statuses, orphans: orphans, isActive: isActive) + "\n",
                type: "application/json")
        case "/livez", "/-/healthy": return HealthCheck.response([], request)
        case "/readyz", "/-/ready":
            let offsets = HealthCheck(
                "offsets", hasStartingOffsets ? nil : "the starting offsets have not been fetched yet")
            return HealthCheck.response(
                [offsets] + statuses.map { HealthCheck("destination \($0.name)", $0.problem) }, request)
        default:
            return HTTPResponse(404, "not found: the endpoints are /metrics, /health, /livez, /readyz and /status\n")
        }
    }

    var problems: [HealthProblem] {
        let remedy = "'rfmd deliver status' says why, and what to do"
        let paused = statuses.filter { $0.problem != nil }.map {
            $0.missingSecret?.problem.about($0.name)
                ?? HealthProblem(
                    .destinationPaused, about: $0.name, "the destination '\($0.name)' is \($0.state)", remedy: remedy)
        }
        let orphaned = orphans.map {
            let text = "messages wait for the destination '\($0.destination)', which is no longer configured"
            return HealthProblem(
                .messagesOrphaned, about: $0.destination, text,
                remedy: "run 'rfmd deliver move' or 'rfmd deliver discard'")
        }
        let undelivered = statuses.compactMap(\.droughtProblem) + statuses.flatMap(\.omissions)
        return paused + undelivered + orphaned + clockProblems + .ofKafkaToken
    }

    var metrics: String {
        var metrics = MetricsText()
        func add(_ name: String, _ kind: MetricsText.Kind, _ help: String, _ value: (DestinationStatus) -> Int64?) {
            let samples = statuses.compactMap { status in
                value(status).map { (labels: [("destination", status.name)], value: Double($0)) }
            }
            metrics.add(name, kind, help, samples)
        }
        func add(
            _ name: String, _ kind: MetricsText.Kind, _ help: String, by label: String, _ keys: [String],
            _ value: (DestinationStatus, String) -> Int64?
        ) {
            let samples = statuses.flatMap { status in
                keys.compactMap { key in
                    value(status, key).map {
                        (labels: [("destination", status.name), (label, key)], value: Double($0))
                    }
                }
            }
            metrics.add(name, kind, help, samples)
        }
        func count(_ status: DestinationStatus, _ state: String) -> Int64? {
            QueueCounts.all.first { $0.name == state }.flatMap { status.counts?[keyPath: $0.count] }
        }
        metrics.add(
            "rfmd_deliver_build_info", .gauge, "The version of this program.", [([("version", programVersion)], 1)])
        if let isActive {
            metrics.add(
                "rfmd_deliver_active", .gauge, "1 for the active sender, and 0 for a standby.", isActive ? 1 : 0)
        }
        add("rfmd_deliver_read_total", .counter, "Records read, and profiles queued.") { $0.counts?.read }
        add(
            "rfmd_deliver_messages", .gauge, "Messages in the queue.", by: "state",
            ["waiting", "sending", "refused", "in_doubt"], count)
        add(
            "rfmd_deliver_finished_total", .counter, "Messages that have reached a final state.", by: "state",
            ["done", "skipped", "discarded", "expired", "withdrawn"], count)
        add(
            "rfmd_deliver_inbox_skipped_total", .counter,
            "Actions that were skipped because a shared inbox or account had reached its limit.",
            by: "reason", ["again", "cap"]
        ) { $0.counts == nil ? nil : $1 == "again" ? $0.inboxSkips.again : $0.inboxSkips.cap }
        add("rfmd_deliver_responses_total", .counter, "Requests, by outcome.", by: "verdict", Verdict.metricNames) {
            $0.responses[$1] ?? 0
        }
        add(
            "rfmd_deliver_paused", .gauge, "1 while the destination is paused for this reason.", by: "reason",
            ["throttled", "failing", "misconfigured", "gone"]
        ) { $0.state == $1 ? 1 : 0 }
        add("rfmd_deliver_stalled", .gauge, "1 while the topics, the queue or contacts are unavailable.") {
            $0.state == "stalled" ? 1 : 0
        }
        add("rfmd_deliver_oldest_waiting_seconds", .gauge, "Age of the oldest waiting message, or 0.") {
            $0.counts == nil ? nil : $0.oldestSeconds ?? 0
        }
        add("rfmd_deliver_lag_records", .gauge, "Records that have not been read yet.") { $0.lag }
        metrics.add(
            "rfmd_deliver_queue_fill_ratio", .gauge, "Stored messages as a share of the queue's limit.",
            statuses.compactMap { status in
                status.counts.map { _ in
                    (labels: [("destination", status.name)], value: Double(status.fill) / Double(status.queueLimit))
                }
            })
        add("rfmd_deliver_lost_total", .counter, "Records that expired before they were read.") {
            $0.counts?.lost
        }
        add("rfmd_deliver_last_loss_timestamp_seconds", .gauge, "When lost records were last detected.") {
            $0.lostAt.map { $0 / 1_000 }
        }
        metrics.add(
            "rfmd_deliver_orphaned_messages", .gauge, "Messages that wait for a destination that is not configured.",
            orphans.map { (labels: [("destination", $0.destination)], value: Double($0.count)) })
        metrics.add(
            "rfmd_deliver_orphaned_expiry_timestamp_seconds", .gauge, "When the first orphaned action expires.",
            orphans.compactMap { orphan in
                orphan.expiry.map {
                    (labels: [("destination", orphan.destination)], value: Double($0.lowerBound / 1_000))
                }
            })
        problems.add(to: &metrics)
        ProcessMetrics.now().add(to: &metrics)
        return metrics.text
    }
}
