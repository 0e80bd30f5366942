// The versions that a worker knows: the configured one, those that its journals name, and which of them rfm.versions has from it.
import Codec
import Model
import Rules

/// A version that can be put in force.
struct KnownVersion {
    let digest: Digest
    let version: Version
    let rules: Ruleset
    let bytes: [UInt8]
    let encoder: EventEncoder
}

/// Begun anew with every life of a worker, and used by its thread alone.
final class VersionCache {
    private let source: String
    private var known: [Digest: KnownVersion] = [:]
    /// What rfm.versions held when it was last read, by digest: bytes that nobody needed yet.
    var stored: [Digest: [UInt8]] = [:]
    private var written: Set<Digest> = []
    private var wanted: KnownVersion?

    /// `source` is CloudEvents'.
    init(source: String) { self.source = source }

    subscript(digest: Digest) -> KnownVersion? { known[digest] }

    /// The version that is to be in force.
    var current: KnownVersion {
        guard let wanted else { preconditionFailure("whoever only follows takes versions from journals alone") }
        return wanted
    }

    func makeCurrent(_ version: Version) throws(RulesetProblem) { wanted = try add(version, bytes: version.encoded) }

    /// Adds a version and returns it. Throws if its rules are not accepted (they were, by the program that wrote them).
    @discardableResult
    func add(_ version: Version, bytes: [UInt8]) throws(RulesetProblem) -> KnownVersion {
        let digest = Digest(of: bytes)
        if let same = known[digest] { return same }
        let rules = try version.ruleset()
        let entry = KnownVersion(
            digest: digest, version: version, rules: rules, bytes: bytes,
            encoder: EventEncoder(source: source, rules: rules, version: digest))
        known[digest] = entry
        return entry
    }

    /// Reads everything in rfm.versions, up to the high watermark.
    func readStored(
        _ topic: String, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let partition = TopicPartition(topic: topic, partition: 0)
        let (first, end) = try reader.range(of: partition)
        stored = [:]
        let prefix = "\(Version.kind):"
        try reader.read(partition, from: first, end: end, progress: progress) {
            (raw: RawRecord) throws(TransportFailure) in
            guard let key = raw.key, let value = raw.value else { return }
            let name = String(decoding: key, as: UTF8.self)
            guard name.hasPrefix(prefix), let digest = Digest(hex: name.dropFirst(prefix.count)) else { return }
            stored[digest] = [UInt8](value)
        }
    }

    /// Of these versions, those that go to rfm.versions with the next batch: each with the first batch of a life that names it. If that batch does
    /// not commit, this life ends, and the next one writes it again.
    func takeUnwritten(_ digests: Set<Digest>) -> [KnownVersion] {
        let new = digests.subtracting(written).sorted { ($0.high, $0.low) < ($1.high, $1.low) }
        written.formUnion(digests)
        return new.compactMap { known[$0] }
    }
}
