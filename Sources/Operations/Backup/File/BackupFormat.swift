// The layout of a backup file, apart from its manifest. See docs/development/formats/backup.md.
import Codec
import Model
import Worker

package enum BackupFormat {
    package static let suffix = ".rfmbackup"
    package static let magic = Array("RFMDBACK".utf8)
    /// The times that can be printed and computed with, in ms.
    package static let times = 0..<Limits.latestTime
    static let version: UInt32 = 1
    /// The size at which the writer ends a data frame.
    static let frameBytes = 1 << 20

    /// The kinds of frames. Data frames belong to the section that the latest other frame began.
    enum Frame: UInt8 { case data, header, records, shard, file, manifest }
}

package enum BackupSection {
    case records(BackupTopic, partition: Int32)
    case shard(BackupShard)
    case file(name: String)
}

/// A topic whose records a backup holds, by its key in `outputs.topics`.
package enum BackupTopic: String, CaseIterable, Sendable { case versions, erased, intake, events, relay, requests }

extension CopiedRecord: FieldCodable {
    static var blank: Self { Self() }
    mutating func code(_ coder: inout FieldCoder) {
        coder.code(&self, \.offset, \.timestamp, \.key, \.value, \.headers)
    }
}

extension RecordHeader: FieldCodable {
    static var blank: Self { Self(name: "", value: nil) }
    mutating func code(_ coder: inout FieldCoder) { coder.code(&self, \.name, \.value) }
}

/// Everything besides its chunks that is needed to load a shard.
package struct BackupShard: Equatable, Sendable {
    /// The journal record of the shard's last batch.
    package let record: JournalRecord
    package let version: Version
    /// The rules version that some customers still have, while `version` is being applied.
    package let previousVersion: Version?
    /// The three values above, as Kafka stores them.
    package let encoded: [[UInt8]]

    /// Returns nil unless this build can decode the values, and the record refers to `version`.
    package init?(record: [UInt8], version: [UInt8], previousVersion: [UInt8]?) {
        encoded = [record, version] + (previousVersion.map { [$0] } ?? [])
        let versions = encoded.dropFirst().compactMap { $0.withUnsafeBytes { Version(encoded: $0) } }
        guard let record = record.withUnsafeBytes({ JournalRecord($0) }), record.version == Digest(of: version),
            versions.count == encoded.count - 1
        else { return nil }
        self.record = record
        self.version = versions[0]
        self.previousVersion = versions.dropFirst().first
    }

    package var previousDigest: Digest? { encoded.dropFirst(2).first.map { Digest(of: $0) } }
}
