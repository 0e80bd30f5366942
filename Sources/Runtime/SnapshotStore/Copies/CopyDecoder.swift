// Verifies the records of one copy as they arrive, with the checks that a snapshot file gets. It holds one chunk at a
// time, so a copy needs neither a file nor memory of its own size.
import Model
import Worker

struct CopyDecoder {
    private let identity: SnapshotIdentity
    /// Stands for the file's path in messages.
    private let name: String
    private let frame = ByteBuffer(capacity: 1 << 16)
    /// Nil until the header has been verified.
    private var chain: ChunkChain?
    private var records: Int64 = 0
    private var bytes = 0
    private var isComplete = false

    init(_ identity: SnapshotIdentity, name: String) { (self.identity, self.name) = (identity, name) }

    /// Takes the copy's next record. Returns a compressed chunk once it is whole and verified. Its bytes are valid
    /// until the next call.
    mutating func add(_ key: CopyRecordKey, _ value: UnsafeRawBufferPointer) throws(SnapshotFailure)
        -> UnsafeRawBufferPointer?
    {
        guard key.index == records, !isComplete else { throw damaged("a record is missing or out of order") }
        records += 1
        bytes += value.count
        var whole = value
        if key.isContinued || frame.count > 0 {
            guard frame.count + value.count <= SnapshotFormat.chunkHeaderBytes + Compressor.maxCompressedBytes else {
                throw damaged("a chunk length is out of range")
            }
            frame.append(contentsOf: value)
            if key.isContinued { return nil }
            whole = frame.bytes
            frame.removeAll()
        }
        switch key.kind {
        case .header where chain == nil:
            let header = try SnapshotFormat.decodeHeader(whole, of: name)
            guard header.identity == identity else { throw damaged("its header differs from its seal") }
            chain = ChunkChain(after: header.digest)
        case .chunk:
            guard chain?.add(whole) == true else { throw damaged("a chunk does not match its checksum") }
            return whole
        case .footer:
            guard let footer = try? SnapshotFooter(whole, size: bytes), chain?.matches(footer) == true else {
                throw damaged("the chunks do not match the footer")
            }
            isComplete = true
        case .header, .seal: throw damaged("a record is missing or out of order")
        }
        return nil
    }

    /// Throws unless the whole file has been verified.
    func finish() throws(SnapshotFailure) { if !isComplete { throw damaged("the end of the snapshot is missing") } }

    func damaged(_ reason: String) -> SnapshotFailure {
        .damaged(file: name, reason: "\(reason) (after \(bytes.counted("byte")))")
    }
}
