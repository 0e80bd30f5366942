// Compares the records that a former input received after a backup with the new input of the same name. A move from or
// to the embedded log copies those that are missing, because no mirror reaches that log.
import Intake
import Model
import Worker

struct UnreadRecords {
    /// What a record and its copy have in common. A producer may send the same record twice within a millisecond, so
    /// `missing` counts the records with each identity.
    private struct Identity: Hashable {
        let digest: Digest
        let writtenAt: Int64?

        init(_ record: CopiedRecord) { (digest, writtenAt) = (record.digest, record.writtenAt) }
    }

    private let topic: String
    private let start: [Int64]
    private let origin: any RestoreCluster
    private var missing: [Identity: Int] = [:]
    /// The number of records that the former input received after the backup.
    private(set) var count = 0
    /// The number of them that the new input has already.
    private(set) var presentCount = 0
    /// For each partition of the new input, the offset of the first copy that an interrupted restore has left there.
    private(set) var firstCopies: [Int32: Int64] = [:]

    /// `start` has the backup's offsets in the former input.
    init(_ topic: String, from start: [Int64], in origin: any RestoreCluster, movingTo cluster: any RestoreCluster)
        throws
    {
        (self.topic, self.start, self.origin) = (topic, start, origin)
        var oldest = Int64.max
        try origin.scan(topic, from: start) { record, _ in
            missing[Identity(record), default: 0] += 1
            count += 1
            oldest = min(oldest, record.timestamp ?? .min)
        }
        try cluster.scan(topic, from: cluster.offsets(in: topic, at: oldest)) { record, partition in
            guard take(record) else { return }
            presentCount += 1
            if firstCopies[partition] == nil && record.has(header: SourceRecord.copyHeader) {
                firstCopies[partition] = record.offset
            }
        }
    }

    /// Returns whether the record was missing, and notes that it no longer is.
    private mutating func take(_ record: CopiedRecord) -> Bool {
        guard let left = missing[Identity(record)], left > 0 else { return false }
        missing[Identity(record)] = left - 1
        return true
    }

    /// Passes on each record that the new input lacks, with its former partition.
    mutating func forEachMissing(_ body: (CopiedRecord, Int32) throws -> Void) throws {
        try origin.scan(topic, from: start) { record, partition in
            if take(record) { try body(record, partition) }
        }
    }
}
