// Decides which alerts to raise and which to resolve, and encodes their CloudEvents (docs/events/subscribe.md). An
// alert reports an unusual value for the whole shop, such as a rise in churn. An episode lasts from when an alert is
// raised until it is resolved.
import History
import Model

/// The measurements behind the alerts. An alert whose data is missing has no reading.
package struct AlertReadings {
    var readings: [Alerts.Reading]

    package init(readings: [Alerts.Reading]) {
        self.readings = readings
    }
}

package struct AlertDecision {
    /// The alerts that are open after the decision.
    package private(set) var open: [OpenAlert]
    package private(set) var records: [AlertRecord] = []

    static let problemID = "problem"

    /// Compares the readings with the alerts that were open. An alert without a reading stays as it is. `source` is the
    /// CloudEvents source, and `now` is in ms.
    package init(open before: [OpenAlert], _ readings: AlertReadings, source: String, now: Int64) {
        open = before
        for reading in readings.readings {
            let alert = reading.alert
            if alert.isAboutSource {
                decideGroups(reading, source: source, now: now)
                continue
            }
            let current = OpenAlert(name: alert.id, raisedAt: now, ladder: alert.ladder, rung: alert.rung)
            if let index = open.firstIndex(where: { $0.name == alert.id }) {
                // An open episode keeps the rung (segment) or region that it was raised for, even if another one is now
                // more unusual. There may be no reading for that rung or region any more, for example because new rules
                // have made a different rung the top one. The episode is then resolved.
                let episode = open[index]
                let own = ([reading] + reading.groups).first {
                    $0.alert.ladder == episode.ladder && $0.alert.rung == episode.rung
                }
                if own?.isUnusual == true { continue }
                // A fall that is merely less certain than it was has not ended.
                if alert.id == RegionOrders.alertID && own?.isLarge == true { continue }
                let values =
                    own?.alert
                    ?? Alerts.Alert(
                        id: alert.id, severity: alert.severity, value: 0, ladder: episode.ladder, rung: episode.rung)
                records.append(Self.record(.alertResolved, open.remove(at: index), values, source: source, now: now))
            }
            guard reading.isUnusual else { continue }
            open.append(current)
            records.append(Self.record(.alertRaised, current, alert, source: source, now: now))
        }
    }

    /// Decides on the problems in the shop's health. One is raised or resolved only if `earlier`, the previous look,
    /// agrees, so that a restart or a single failed request causes no event. The sources have alerts of their own.
    package init(open before: [OpenAlert], _ health: ShopHealth, earlier: ShopHealth, source: String, now: Int64) {
        open = before
        var reading = Alerts.Reading(alert: Alerts.Alert(id: Self.problemID, severity: .high, value: 0))
        func problems(of health: ShopHealth, _ kind: String?, about subject: String?) -> [HealthProblem] {
            health.problems.filter { $0.kind.rawValue == kind && (subject == nil || $0.subject == subject) }
        }
        func keep(_ kind: String?, about subject: String?) {
            if reading.groups.contains(where: { ($0.alert.rung, $0.alert.ladder) == (kind, subject) }) { return }
            var alert = reading.alert
            let found = problems(of: health, kind, about: subject)
            (alert.rung, alert.ladder, alert.value, alert.problem) = (kind, subject, Double(found.count), found.first)
            reading.groups.append(Alerts.Reading(alert: alert))
        }
        // An episode from before 0.8.0 has no subject, and lasts until its whole kind is gone.
        for episode in open where episode.name.hasPrefix(Self.problemID + "/") {
            let isGone = [health, earlier].allSatisfy {
                $0.isComplete && problems(of: $0, episode.rung, about: episode.ladder).isEmpty
            }
            if !isGone { keep(episode.rung, about: episode.ladder) }
        }
        for problem in health.problems where problem.kind != .sourceStopped {
            let (kind, subject) = (problem.kind.rawValue, problem.subject)
            if !problems(of: earlier, kind, about: subject).isEmpty { keep(kind, about: subject) }
        }
        decideGroups(reading, source: source, now: now)
    }

    /// Each source, destination or kind of problem has episodes of its own, so that one that stays does not hide the next.
    private mutating func decideGroups(_ reading: Alerts.Reading, source: String, now: Int64) {
        let (prefix, stopped) = (reading.alert.id + "/", reading.groups.map(\.alert))
        func name(of alert: Alerts.Alert) -> String {
            prefix + [alert.rung, alert.ladder].compactMap(\.self).joined(separator: "/")
        }
        for episode in open where episode.name.hasPrefix(prefix) && !stopped.map(name).contains(episode.name) {
            var values = reading.alert
            (values.rung, values.ladder, values.value, values.lastDelivery) = (episode.rung, episode.ladder, 0, nil)
            records.append(Self.record(.alertResolved, episode, values, source: source, now: now))
            open.removeAll { $0 == episode }
        }
        for (index, alert) in stopped.enumerated() {
            // An episode's id is made of its time, so no two may begin in the same millisecond.
            let episode = OpenAlert(
                name: name(of: alert), raisedAt: now - Int64(index), ladder: alert.ladder, rung: alert.rung)
            if open.contains(where: { $0.name == episode.name }) { continue }
            open.append(episode)
            records.append(Self.record(.alertRaised, episode, alert, source: source, now: now))
        }
    }

    private static func record(
        _ type: EventType, _ open: OpenAlert, _ alert: Alerts.Alert, source: String, now: Int64
    ) -> AlertRecord {
        let (json, episode) = (JSONWriter(), "\(alert.id)-\(open.raisedAt)")
        json.object {
            json.string("specversion", "1.0")
            json.string("id", "\(episode)-\(type == .alertRaised ? "raised" : "resolved")")
            json.string("source", source)
            json.string("type", type.rawValue)
            json.string("subject", alert.id)
            json.timestamp("time", now)
            json.string("datacontenttype", "application/json")
            json.string("partitionkey", alert.id)
            json.object("data") {
                json.string("alert", alert.id)
                json.string("episode", episode)
                json.timestamp("raised_at", open.raisedAt)
                alert.writeMeasurement(to: json)
                let hasNoRung = alert.id == RegionOrders.alertID || alert.isAboutSource || alert.id == problemID
                json.string("ladder", hasNoRung ? nil : open.ladder)
                json.string("rung", hasNoRung ? nil : open.rung)
                alert.writeDetails(to: json)
            }
        }
        return AlertRecord(key: alert.id, value: json.out.array)
    }
}
