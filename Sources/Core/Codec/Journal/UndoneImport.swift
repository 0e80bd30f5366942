// The record in `rfm.versions` that takes back the imports since a backup (docs/development/formats/versions-topic.md).

package struct UndoneImport: Equatable, Sendable {
    /// From the backup to the undo, in ms.
    package let period: ClosedRange<Int64>
    /// The part of `rfm.requests` that holds the imported records. Other requests may lie between them.
    package let offsets: Range<Int64>
    /// Their timestamps, which tell them from the records at the same offsets of a recreated topic.
    package let timestamps: ClosedRange<Int64>

    package init(period: ClosedRange<Int64>, offsets: Range<Int64>, timestamps: ClosedRange<Int64>) {
        (self.period, self.offsets, self.timestamps) = (period, offsets, timestamps)
    }

    package init?(_ record: VersionsRecord) {
        guard case .undoneImport = record.key, let value = record.value else { return nil }
        let bounds = String(decoding: value, as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        guard bounds.count == 6, bounds[0] <= bounds[1], bounds[2] <= bounds[3], bounds[4] <= bounds[5] else {
            return nil
        }
        self.init(period: bounds[0]...bounds[1], offsets: bounds[2]..<bounds[3], timestamps: bounds[4]...bounds[5])
    }

    /// An undo that is repeated after a kill has the same key.
    package var record: VersionsRecord {
        let bounds = [
            period.lowerBound, period.upperBound, offsets.lowerBound, offsets.upperBound, timestamps.lowerBound,
            timestamps.upperBound,
        ]
        return VersionsRecord(
            .undoneImport(name: "\(period.lowerBound)-\(offsets.upperBound)"),
            text: bounds.map { String($0) }.joined(separator: " "))
    }

    /// Returns true if the state of that time held some of the imported records.
    package func wasInForce(at time: Int64) -> Bool { timestamps.lowerBound <= time && time < period.upperBound }
}
