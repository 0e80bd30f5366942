// Reads every snapshot file in a folder so that a caller can search the contents. This includes files that recovery
// could not use.
import Model
import Worker

package enum SnapshotScan {
    /// Returns the paths of the group's snapshots. All temporary files are included too, because their names do not
    /// reveal the group.
    package static func files(in folder: String, group: String) throws(SnapshotFailure) -> [String] {
        guard let names = FileCalls.system.names(folder) else { throw .failed("cannot be listed", folder) }
        let prefix = SnapshotName.prefix(ofGroup: group)
        return names.filter { SnapshotName($0)?.group == prefix || TemporaryName($0) != nil }.sorted().map {
            "\(folder)/\($0)"
        }
    }

    /// The beginning of the names of the group's snapshots.
    package static func prefix(ofGroup group: String) -> String { SnapshotName.prefix(ofGroup: group) }

    /// Lists the group's snapshots by name. A file whose header or footer cannot be read has no identity.
    package static func identities(in folder: String, group: String)
        -> [(name: String, shard: Int32, identity: SnapshotIdentity?)]
    {
        (FileCalls.system.names(folder) ?? []).sorted().compactMap { text in
            guard let name = SnapshotName(text), name.group == prefix(ofGroup: group) else { return nil }
            return (text, name.shard, identity(of: "\(folder)/\(text)"))
        }
    }

    package static func identity(of path: String) -> SnapshotIdentity? { (try? SnapshotFile(path, .system))?.identity }

    /// Calls `body` with the index and the decompressed bytes of each chunk. The file may lack its footer. `body` is
    /// not called if the file no longer exists, is empty or belongs to another group.
    package static func read(
        _ path: String, group: String, _ body: (Int, UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(SnapshotFailure) {
        guard let source = try PositionalReader(path, .system), source.size > 0 else { return }
        let (identity, digest, start) = try SnapshotFile.readHeader(source)
        guard identity.group == group else { return }
        guard let decompressor = Decompressor() else {
            throw .io(file: path, reason: "not enough memory to decompress it")
        }
        let (chunk, content) = (ByteBuffer(), ByteBuffer())
        var footer: SnapshotFooter?
        if source.size - start >= SnapshotFormat.footerBytes {
            try source.read(source.size - SnapshotFormat.footerBytes, SnapshotFormat.footerBytes, into: chunk)
            footer = try? SnapshotFooter(chunk.bytes, size: source.size)
        }
        let end = source.size - (footer == nil ? 0 : SnapshotFormat.footerBytes)
        var (chunks, index) = (ChunkIterator(source, footer, start..<end, digest), 0)
        while let info = try chunks.next(into: chunk) {
            try chunks.decompress(chunk, info, with: decompressor, into: content)
            try body(index, content.bytes)
            index += 1
        }
    }
}
