// The `contact` section of the configuration. It limits when and how often a customer may be contacted, across all
// playbooks (automated campaigns).
import Model

package struct ContactPolicy: Sendable, Equatable {
    /// A frequency cap: a customer may enter playbooks at most `times` times within `period`.
    package struct Cap: Sendable, Equatable {
        package var times: Int
        /// The length of the period in ms.
        package var period: Int64

        package init(times: Int, period: Int64) { (self.times, self.period) = (times, period) }
    }

    package struct QuietHours: Sendable, Equatable {
        /// The start and the end of the quiet hours, in minutes since local midnight. `start` is inclusive and `end` is
        /// exclusive.
        package var start: Int
        package var end: Int

        private static let minutesPerDay = 1_440

        package init(start: Int, end: Int) { (self.start, self.end) = (start, end) }

        /// True if the quiet hours are in range and leave at least one hour a day free. Each customer is contacted at a
        /// fixed offset into the hour, so with a shorter gap some customers could never be contacted.
        package var isValid: Bool {
            [start, end].allSatisfy((0..<Self.minutesPerDay).contains) && (1...23 * 60).contains(minutes(until: end))
        }

        package func contain(_ timestamp: Int64, in zone: ZoneTable) -> Bool {
            let local = zone.local(timestamp)
            let sinceMidnight =
                local - CivilTime.floorDivide(local, CivilTime.millisecondsPerDay) * CivilTime.millisecondsPerDay
            return minutes(until: Int(sinceMidnight / 60_000)) < minutes(until: end)
        }

        /// Returns when the quiet hours end, or nil if `timestamp` is outside them. It advances a minute at a time,
        /// because the time zone's offset may change in between.
        package func end(after timestamp: Int64, in zone: ZoneTable) -> Int64? {
            guard contain(timestamp, in: zone) else { return nil }
            var time = timestamp - timestamp % 60_000
            repeat { time += 60_000 } while contain(time, in: zone)
            return time
        }

        private func minutes(until minute: Int) -> Int { (minute - start + Self.minutesPerDay) % Self.minutesPerDay }
    }

    package var cap: Cap?
    package var quiet: QuietHours?
    /// The name of the consent attribute that `mayContact` checks, and that an unsubscribe withdraws. If it is nil, all
    /// declared consents apply.
    package var consent: String?
    /// True if a customer must have granted consent to be contacted. If false, anyone who has not refused may be
    /// contacted.
    package var requiresConsent = false
    /// True if `feedback` records are read.
    package var readsFeedback = false

    package init() {}

    /// Returns the schema indexes of the applicable consent attributes. `name` overrides `consent`. Returns nil if the
    /// named consent is not declared.
    package func consentFields(named name: String? = nil, in schema: PortraitSchema) -> [Int]? {
        let all = schema.fields(of: .consent)
        guard let name = name ?? consent else { return all }
        return all.first { schema.attributes[$0].name == name }.map { [$0] }
    }

    /// Decides whether a customer may be contacted. Playbooks, campaigns, the follow-up list and the sender all ask
    /// this function. `fields` comes from `consentFields`, and `answer` returns nil for a consent that is unknown.
    package func mayContact<Field>(respecting fields: [Field], answer: (Field) -> Bool?) -> Bool {
        !fields.contains { answer($0) == false } && (!requiresConsent || fields.contains { answer($0) == true })
    }

    /// Applies `mayContact` to consents by name, as output events carry them. `name` overrides `consent`.
    package func mayContact(_ answers: [String: Bool], named name: String? = nil) -> Bool {
        mayContact(respecting: (name ?? consent).map { [$0] } ?? Array(answers.keys)) { answers[$0] }
    }

    var isValid: Bool {
        quiet?.isValid != false
            && cap.map { (1...Limits.cappedEntries).contains($0.times) && PlaybookSource.delays.contains($0.period) }
                != false
    }
}
