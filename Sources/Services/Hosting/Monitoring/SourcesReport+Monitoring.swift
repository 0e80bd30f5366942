// Reports in the daemon's log and metrics when each source last delivered, and which sources have stopped.
import Intake
import Model
import Reporting
import Telemetry
import Threads
import Worker

extension SourcesReport {
    /// Returns nil unless this process runs the intake.
    package init?(_ intake: IntakeStatus?) {
        guard let intake, intake.isLocal else { return nil }
        self.init(flows: intake.flows, areActionsHeld: intake.areActionsHeld)
        // The reports are exact to the second.
        for index in flows.indices { flows[index].latest = flows[index].latest.map { $0 - $0 % 1_000 } }
    }

    package func add(to metrics: inout MetricsText) {
        func labels(_ flow: Flow.Status) -> [(String, String)] {
            [("topic", flow.topic), ("kind", flow.kind.rawValue)]
        }
        func addTimes(_ name: String, _ help: String, _ time: (Flow.Status) -> Int64?) {
            metrics.add(
                name, .gauge, help, flows.compactMap { flow in time(flow).map { (labels(flow), Double($0 / 1_000)) } })
        }
        addTimes("rfmd_source_last_delivery_timestamp_seconds", "When a source last delivered an order or a click.") {
            $0.latest
        }
        addTimes("rfmd_source_gap_start_timestamp_seconds", "When a source's latest completed outage began.") {
            $0.gap?.lowerBound
        }
        addTimes("rfmd_source_gap_end_timestamp_seconds", "When a source's latest completed outage ended.") {
            $0.gap?.upperBound
        }
        metrics.add(
            "rfmd_source_quiet", .gauge, "1 if a source has been silent for longer than its rhythm allows.",
            flows.map { (labels($0), $0.problem == .quiet ? 1 : 0) })
        metrics.add(
            "rfmd_source_unreadable", .gauge, "1 if a source's latest records should hold orders, but were rejected.",
            flows.filter(\.isSourceOrders)
                .map { ([("topic", $0.topic)], $0.problem == .unreadable ? 1 : 0) })
        metrics.add(
            "rfmd_sources_hold_actions", .gauge, "1 if actions wait because orders may be missing.",
            areActionsHeld ? 1 : 0)
    }

    /// What to do about the outages that have ended within the last week.
    package var gapAdvice: [String] {
        let since = TrustedClock.systemClocks().real - 7 * CivilTime.millisecondsPerDay
        let recent = flows.filter { $0.gap?.upperBound ?? .min > since }
        // The whole shop usually shares the gap of one of its sources.
        return recent.filter { flow in
            flow.topic != Flow.wholeShop
                || !recent.contains { $0.isSourceOrders && $0.gap?.upperBound == flow.gap?.upperBound }
        }.compactMap(\.gapAdvice)
    }

    /// Logs the problems that have begun or ended since `previous`.
    package func log(after previous: SourcesReport?, to logger: Logger) {
        // A shop that has only been imported has nothing that could have stopped.
        let hasLiveSource = flows.contains { $0.topic != Flow.wholeShop && $0.latest != nil }
        for flow in flows where hasLiveSource || flow.topic != Flow.wholeShop {
            let before = previous?.flows.first { $0.topic == flow.topic && $0.kind == flow.kind }
            guard flow.problem != before?.problem, let reason = flow.complaint else { continue }
            logger.log(
                .warning, .sourceStopped, "a source has stopped delivering",
                [("topic", flow.topic), ("kind", flow.kind.rawValue), ("reason", reason), ("remedy", flow.remedy)],
                id: "stopped \(flow.kind) of \(flow.topic)")
        }
        for advice in gapAdvice where previous?.gapAdvice.contains(advice) != true {
            logger.log(.notice, .sourceResumed, "a source delivers again", [("reason", advice)], id: advice)
        }
    }
}
