// Hard-coded time zones, so that tests of pure code do not need zone files.
import Model

package enum TestZones {
    private static let hour: Int64 = 3_600_000
    private static let minute: Int64 = 60_000

    /// Builds a zone from its daylight saving transitions. `local` is the wall-clock time just before a transition.
    private static func zone(
        _ name: String, standardOffset: Int64, _ changes: [(local: String, startsDaylightSaving: Bool)]
    ) -> ZoneTable {
        var transitions: [Int64] = []
        var offsets = [standardOffset]
        for change in changes {
            guard let local = CivilTime.parse(change.local + "Z") else {
                preconditionFailure("invalid time: \(change.local)")
            }
            transitions.append(local - offsets[offsets.count - 1])
            offsets.append(change.startsDaylightSaving ? standardOffset + hour : standardOffset)
        }
        return ZoneTable(name: name, transitions: transitions, offsets: offsets)
    }

    /// Clocks go forward from 02:00 to 03:00, and back from 03:00 to 02:00.
    package static let berlin = zone(
        "Europe/Berlin", standardOffset: hour,
        [
            ("2025-03-30T02:00:00", true), ("2025-10-26T03:00:00", false), ("2026-03-29T02:00:00", true),
            ("2026-10-25T03:00:00", false), ("2027-03-28T02:00:00", true), ("2027-10-31T03:00:00", false),
        ])

    /// Clocks change at 00:01. They go forward to 01:01, and back to 23:01 on the previous day.
    package static let backOverMidnight = zone(
        "America/St_Johns", standardOffset: -3 * hour - 30 * minute,
        [
            ("2025-03-09T00:01:00", true), ("2025-11-02T00:01:00", false), ("2026-03-08T00:01:00", true),
            ("2026-11-01T00:01:00", false), ("2027-03-14T00:01:00", true), ("2027-11-07T00:01:00", false),
        ])

    /// Clocks go forward from midnight to 01:00, so one day has no midnight. They go back from midnight to 23:00.
    package static let noMidnight = zone(
        "Africa/Cairo", standardOffset: 2 * hour,
        [
            ("2025-04-25T00:00:00", true), ("2025-10-31T00:00:00", false), ("2026-04-24T00:00:00", true),
            ("2026-10-30T00:00:00", false), ("2027-04-30T00:00:00", true), ("2027-10-29T00:00:00", false),
        ])

    package static let all: [ZoneTable] = [.utc, berlin, backOverMidnight, noMidnight]
}
