// The `contact` section of the configuration, which limits when and how often all playbooks together act on a customer.
import Model

package struct ContactPolicy: Sendable, Equatable {
    package struct Cap: Sendable, Equatable {
        package var times: Int
        /// In ms.
        package var period: Int64

        package init(times: Int, period: Int64) { (self.times, self.period) = (times, period) }
    }

    package struct QuietHours: Sendable, Equatable {
        /// Local minutes since midnight. The start is included and the end is not.
        package var start: Int
        package var end: Int

        private static let minutesPerDay = 1_440

        package init(start: Int, end: Int) { (self.start, self.end) = (start, end) }

        /// True if they leave at least an hour a day, which every customer's offset into the hour needs.
        package var isValid: Bool {
            [start, end].allSatisfy((0..<Self.minutesPerDay).contains) && (1...23 * 60).contains(minutes(until: end))
        }

        package func contain(_ timestamp: Int64, in zone: ZoneTable) -> Bool {
            let local = zone.local(timestamp)
            let sinceMidnight =
                local - CivilTime.floorDivide(local, CivilTime.millisecondsPerDay) * CivilTime.millisecondsPerDay
            return minutes(until: Int(sinceMidnight / 60_000)) < minutes(until: end)
        }

        private func minutes(until minute: Int) -> Int { (minute - start + Self.minutesPerDay) % Self.minutesPerDay }
    }

    package var cap: Cap?
    package var quiet: QuietHours?
    /// The consent that playbooks respect and that an unsubscribe withdraws. nil stands for all declared consents.
    package var consent: String?
    /// True if a customer who has granted no consent must not be contacted either.
    package var requiresConsent = false
    /// True if records of the type `feedback` are read.
    package var readsFeedback = false

    package init() {}

    /// Returns the fields of the consents that apply. `name` replaces `consent`. Returns nil if it is not a declared consent.
    package func consentFields(named name: String? = nil, in schema: PortraitSchema) -> [Int]? {
        let all = schema.fields(of: .consent)
        guard let name = name ?? consent else { return all }
        return all.first { schema.attributes[$0].name == name }.map { [$0] }
    }

    var isValid: Bool {
        quiet?.isValid != false
            && cap.map { (1...Limits.cappedEntries).contains($0.times) && PlaybookSource.delays.contains($0.period) }
                != false
    }
}
