// What the daemon and the receiver report about each source, for the Operations view and for the alerts about sources
// that have stopped (docs/orders/sources.md).
import Intake
import Model

package struct SourcesReport: Equatable, Sendable {
    package struct Refusal: Equatable, Sendable {
        package let topic: String
        package let reason: String
        package let count: Int64

        package init(topic: String, reason: String, count: Int64) {
            (self.topic, self.reason, self.count) = (topic, reason, count)
        }
    }

    package var flows: [Flow.Status]
    /// Whether actions wait because orders may be missing.
    package var areActionsHeld: Bool
    /// The webhooks that the receiver has refused, and the records that the daemon has rejected, since each started.
    package var refusals: [Refusal] = []
    /// The latest records that gave no event, by topic. Only a report from the intake's stored state has them.
    package var latestUnused: [String: UnusedRecords] = [:]

    package init(flows: [Flow.Status], areActionsHeld: Bool) {
        (self.flows, self.areActionsHeld) = (flows, areActionsHeld)
    }

    package var problems: [HealthProblem] {
        let stopped = flows.compactMap { flow -> HealthProblem? in
            guard let complaint = flow.complaint else { return nil }
            let topic = flow.topic == Flow.wholeShop ? nil : flow.topic
            return HealthProblem(.sourceStopped, about: topic, complaint, remedy: flow.remedy)
        }
        return stopped + latestUnused.problems
    }

    /// The ids of the alerts, which a flow's problem and kind select.
    static let alertIDs = (orders: "orders_stopped", unreadable: "orders_unreadable", clicks: "clicks_stopped")

    private static func alertID(of flow: Flow.Status) -> String? {
        flow.problem.map {
            $0 == .unreadable ? alertIDs.unreadable : flow.kind == .orders ? alertIDs.orders : alertIDs.clicks
        }
    }

    /// One reading for each alert. Its groups are the sources that have that problem. The value is in hours of silence.
    package func readings(now: Int64) -> [Alerts.Reading] {
        [Self.alertIDs.orders, Self.alertIDs.unreadable, Self.alertIDs.clicks].map { id in
            let usual = Alerts.Alert(
                id: id, severity: id == Self.alertIDs.clicks ? .medium : .high, value: 0, view: "operations",
                isAboutSource: true)
            let groups = flows.filter { Self.alertID(of: $0) == id }.map { flow in
                var alert = usual
                (alert.rung, alert.lastDelivery) = (flow.topic, flow.latest)
                alert.value = Double(max(0, now - (flow.latest ?? now))) / 3_600_000
                return Alerts.Reading(alert: alert, isUnusual: true)
            }
            return Alerts.Reading(alert: groups.first?.alert ?? usual, isUnusual: !groups.isEmpty, groups: groups)
        }
    }

    package func alerts(now: Int64) -> [Alerts.Alert] { readings(now: now).flatMap(\.groups).map(\.alert) }

    package func write(to json: JSONWriter, now: Int64) {
        json.bool("actions_waiting", areActionsHeld)
        json.array("alerts") { for alert in alerts(now: now) { alert.write(to: json) } }
        json.objects("inputs", flows.filter(\.isSourceOrders)) { orders in
            json.string("topic", orders.topic)
            json.timestamp("last_order", orders.latest)
            json.timestamp("last_click", flows.first { $0.topic == orders.topic && $0.kind == .clicks }?.latest)
            json.objects("refused", refusals.filter { $0.topic == orders.topic }) { refusal in
                json.string("reason", refusal.reason)
                json.number("count", refusal.count)
            }
        }
    }
}
