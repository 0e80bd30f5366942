// A state file that can be queried without Kafka. `rfmd replay --state NAME.snapshot` writes it, and `rfmd query
// --state` reads it.
import Codec
import Engine
import Glibc
import Model
import Reporting
import SnapshotStore
import Worker

package enum SavedState {
    /// The file name suffix that selects this format. For any other name `--state` writes NDJSON, which lacks data that
    /// queries need.
    package static let suffix = ".snapshot"
    private static let chunkBytes = 1 << 20

    package static func write(_ engine: Engine, _ version: Version, to path: String) throws(TextFailure) {
        // Store the complete rules version in the field that holds the journal record in a daemon's snapshot.
        let identity = SnapshotIdentity(
            group: "replay", topics: version.mappings.map(\.topic), shard: 0, batch: 0, chain: version.digest,
            journalRecord: version.encoded)
        let header = ByteBuffer(capacity: 256)
        engine.beginSnapshot(into: header)
        defer { engine.endSnapshot() }
        var first: ByteBuffer? = header
        var hasMore = true
        do throws(SnapshotFailure) {
            try SnapshotArchive.write(identity, to: path) {
                if let header = first {
                    first = nil
                    return header
                }
                guard hasMore else { return nil }
                let chunk = ByteBuffer(capacity: chunkBytes + 4_096)
                hasMore = engine.continueSnapshot(into: chunk, limit: chunkBytes)
                return chunk.count > 0 ? chunk : nil
            }
        } catch { throw TextFailure(text: error.text) }
    }

    package static func read(_ path: String) throws(TextFailure) -> StaticShard {
        if isText(path) {
            throw TextFailure(
                text:
                    "'\(path)' is an NDJSON export and cannot be queried: give 'rfmd replay --state' a file name that ends with "
                    + "\(suffix)")
        }
        var restored: (engine: Engine, version: Version)?
        var hasHeader = false
        do throws(SnapshotFailure) {
            try SnapshotArchive.read(
                path,
                begin: { (identity) throws(SnapshotFailure) in
                    guard identity.group == "replay",
                        let version = identity.journalRecord.withUnsafeBytes({ Version(encoded: $0) })
                    else {
                        throw .io(
                            file: path,
                            reason:
                                "it is a daemon's snapshot of a single partition: query the daemon instead ('rfmd query' without --state)"
                        )
                    }
                    guard version.engineNumber == Engine.revision, let rules = try? version.ruleset() else {
                        throw .io(
                            file: path, reason: "it was written by a different version of rfmd: run 'rfmd replay' again"
                        )
                    }
                    restored = (Engine(rules: rules, limits: version.limits, hashKey: Genesis.fixedHashKey), version)
                },
                { (chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                    guard let engine = restored?.engine else {
                        preconditionFailure("a snapshot chunk arrived before the snapshot's identity")
                    }
                    do throws(Engine.CorruptState) {
                        if hasHeader { return try engine.restoreCustomers(chunk) }
                        hasHeader = true
                        try engine.restoreHeader(chunk, oldRules: nil)
                    } catch { throw .damaged(file: path, reason: error.reason) }
                })
            guard let (engine, version) = restored, hasHeader else {
                throw .damaged(file: path, reason: "it contains no state")
            }
            do throws(Engine.CorruptState) { try engine.finishRestore() } catch {
                throw .damaged(file: path, reason: error.reason)
            }
            return StaticShard(engine, version)
        } catch { throw TextFailure(text: error.text) }
    }

    private static func isText(_ path: String) -> Bool {
        guard let file = fopen(path, "re") else { return false }
        defer { fclose(file) }
        return fgetc(file) == Int32(UInt8(ascii: "{"))
    }
}
