// Decides when a customer's entry into a one-off campaign may be forgotten (docs/development/details/consent.md). Every
// campaign is a new playbook, so a history would otherwise grow with each one. An entry holds only a name and a time,
// and the rules no longer describe a finished campaign. This type therefore collects what earlier rules have said.

package struct EntryRetention: Equatable, Sendable {
    /// For each known playbook, how long an entry is needed apart from the cap, in ms.
    private var periods: [String: Int64] = [:]
    /// The most entries that any cap has counted, and the longest period of any cap.
    private var capTimes = 0
    private var capPeriod: Int64 = 0

    package init() {}

    package init(periods: [String: Int64], capTimes: Int, capPeriod: Int64) {
        (self.periods, self.capTimes, self.capPeriod) = (periods, capTimes, capPeriod)
    }

    package var isEmpty: Bool { periods.isEmpty }
    package var hasOneOffs: Bool { periods.values.contains { $0 < ContactHistory.Entry.lifetime } }
    package func knows(playbook: String) -> Bool { periods[playbook] != nil }

    /// Adds what other rules need. The larger need wins, so the order of the rules does not matter.
    package mutating func add(_ other: EntryRetention) {
        periods.merge(other.periods, uniquingKeysWith: max)
        (capTimes, capPeriod) = (max(capTimes, other.capTimes), max(capPeriod, other.capPeriod))
    }

    /// Removes the entries into one-off campaigns that neither `again` nor the cap needs any longer, except those for
    /// which `isKept` is true. Ages are counted up to the latest entry, so a history shrinks only when it changes anyway.
    package func prune(_ entries: inout [ContactHistory.Entry], isKept: (ContactHistory.Entry) -> Bool) {
        guard let latest = entries.last?.time, !isEmpty else { return }
        let firstCapped = entries.count - capTimes
        for (index, entry) in entries.enumerated().reversed() {
            let age = latest - entry.time
            guard let period = periods[entry.playbook], period < ContactHistory.Entry.lifetime, age >= period else {
                continue
            }
            let countsForCap = index >= firstCapped && age < capPeriod
            if !countsForCap && !isKept(entry) { entries.remove(at: index) }
        }
    }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    package func append(to buffer: ByteBuffer) {
        buffer.append(UInt32(capTimes))
        buffer.append(capPeriod)
        for (name, period) in periods.sorted(by: { $0.key < $1.key }) {
            buffer.appendLengthPrefixed(name)
            buffer.append(period)
        }
    }

    /// Reads all remaining bytes. Throws unless an engine could have written them.
    package init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        (capTimes, capPeriod) = (Int(try reader.read(UInt32.self)), try reader.read())
        var previous = ""
        repeat {
            let (name, period) = (try reader.readString(), try reader.read(Int64.self))
            guard name > previous, period > 0 else { throw .init(offset: reader.offset) }
            (periods[name], previous) = (period, name)
        } while reader.remaining > 0
    }
}
