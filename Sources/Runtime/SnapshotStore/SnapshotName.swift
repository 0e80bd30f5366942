// The names of snapshot files. A final name identifies the snapshot, and a temporary name identifies its writer.
import Model
import Worker

/// A name of the form `GROUP.GROUPDIGEST.TOPICSDIGEST.SHARD.BATCH.CHAIN.snapshot`. The snapshot holds the customers of
/// partition number `SHARD` after the committed batch `BATCH`, and `CHAIN` is a hash of all batches up to that one.
/// Names with the same shard and topics sort by batch.
struct SnapshotName: Equatable {
    static let suffix = "snapshot"
    var group: String
    var topics: String
    var shard: Int32
    var batch: UInt64
    var chain: Digest

    init(_ identity: SnapshotIdentity) {
        group = SnapshotName.prefix(ofGroup: identity.group)
        let buffer = ByteBuffer()
        for topic in identity.topics { buffer.appendLengthPrefixed(topic) }
        topics = Digest(of: buffer.bytes).short
        shard = identity.shard
        batch = identity.batch
        chain = identity.chain
    }

    /// Parses a file name. Returns nil if it is not the name of a snapshot.
    init?(_ file: String) {
        let parts = file.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 7, parts[6] == SnapshotName.suffix, let shard = Int32(parts[3]),
            let batch = UInt64(parts[4]),
            let chain = Digest(hex: parts[5])
        else { return nil }
        group = "\(parts[0]).\(parts[1])"
        topics = String(parts[2])
        self.shard = shard
        self.batch = batch
        self.chain = chain
        // Accept only the canonical spelling, so that two files can never name the same snapshot.
        guard text == file else { return nil }
    }

    var text: String {
        "\(group).\(topics).\(SnapshotName.padded(shard, 10)).\(SnapshotName.padded(batch, 20)).\(chain).\(SnapshotName.suffix)"
    }

    /// Returns the `GROUP.GROUPDIGEST` prefix. The shortened, sanitised group name is there for readability, and the
    /// digest makes the prefix unique.
    static func prefix(ofGroup group: String) -> String {
        let readable = group.unicodeScalars.prefix(40).map { scalar -> Character in
            let isPlain = scalar.isASCII && (scalar.properties.isAlphabetic || scalar.properties.numericType != nil)
            return isPlain || scalar == "-" || scalar == "_" ? Character(scalar) : "_"
        }
        return "\(String(readable)).\(Digest(of: Array(group.utf8)).short)"
    }

    private static func padded(_ number: some BinaryInteger, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }
}

/// A name of the form `.rfmd-OWNER-PROCESS-NUMBER.tmp`. The file is hidden and is never mistaken for a snapshot.
struct TemporaryName: Equatable {
    /// A digest of the group and the instance.
    var owner: String
    /// The random id of the process that writes the file.
    var process: String
    var number: UInt64

    init(owner: String, process: String, number: UInt64) {
        self.owner = owner
        self.process = process
        self.number = number
    }

    static func owner(group: String, instance: String) -> String {
        let buffer = ByteBuffer()
        buffer.appendLengthPrefixed(group)
        buffer.appendLengthPrefixed(instance)
        return Digest(of: buffer.bytes).short
    }

    init?(_ file: String) {
        guard file.hasPrefix(".rfmd-"), file.hasSuffix(".tmp") else { return nil }
        let parts = file.dropFirst(6).dropLast(4).split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let number = UInt64(parts[2]) else { return nil }
        self.init(owner: String(parts[0]), process: String(parts[1]), number: number)
    }

    var text: String { ".rfmd-\(owner)-\(process)-\(number).tmp" }
}
