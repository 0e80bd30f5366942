// Tests that corruption anywhere in a snapshot file is detected, and that length fields are validated before they are
// used.
import Glibc
import Model
import TestSupport
import Testing
import Worker

@testable import SnapshotStore

@Suite struct DamageTests {
    let folder: TestFolder
    let storage: FileSnapshotStorage
    let original = identity(batch: 12)
    let name: String
    let bytes: [UInt8]

    init() throws {
        folder = try TestFolder()
        storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        var random = RandomSource(seed: 99)
        try storage.publish(original, [random.bytes(40), [UInt8](repeating: 7, count: 3_000), [], random.bytes(70)])
        name = SnapshotName(original).text
        bytes = try folder.read(name)
    }

    /// Expects that loading the file fails with `.damaged`, and that `list` still reports the file. `list` does not
    /// read chunks, so it reports the file as usable if the corruption is inside a chunk.
    private func expectDamaged(_ changed: [UInt8], _ scenario: String) throws {
        try folder.write(name, changed)
        let failure = #expect(throws: SnapshotFailure.self, "\(scenario)") { _ = try storage.chunks(of: original) }
        guard case .damaged(let file, let reason) = failure else {
            Issue.record("\(scenario): \(String(describing: failure))")
            return
        }
        #expect(file == folder.file(name))
        #expect(reason.contains("(byte ") && reason.contains(" of \(changed.count))"), "\(scenario): \(reason)")
        let listed = storage.list(group: "rfmd", shard: 3)
        #expect(listed.usable.count + listed.damaged.count == 1, "\(scenario)")
        #expect(listed.usable.allSatisfy { $0 == original }, "\(scenario)")
    }

    @Test func truncationAtEveryLengthIsDetected() throws {
        for length in 0..<bytes.count {
            try expectDamaged(Array(bytes[..<length]), "truncated to \(length) bytes")
            #expect(storage.batches() == [], "truncated to \(length) bytes")
        }
    }

    /// Flips every bit in the fixed-size part of the header, which precedes the header checksum. In each remaining
    /// byte, flips two bits.
    @Test func bitFlipsInEveryByteAreDetected() throws {
        for byte in bytes.indices {
            for bit in byte < SnapshotFormat.fixedHeaderBytes ? Array(0..<8) : [byte % 8, (byte + 3) % 8] {
                var changed = bytes
                changed[byte] ^= 1 << bit
                try expectDamaged(changed, "bit \(bit) of byte \(byte)")
            }
        }
    }

    @Test func zeroedRangesAreDetected() throws {
        for start in stride(from: 0, to: bytes.count, by: 16) {
            var changed = bytes
            for byte in start..<min(start + 64, bytes.count) { changed[byte] = 0 }
            try expectDamaged(changed, "zeros from byte \(start)")
        }
    }

    @Test func trailingBytesAreDetected() throws {
        try expectDamaged(bytes + [0], "one more byte")
        try expectDamaged(bytes + bytes, "the whole file repeated")
    }

    @Test func swappedOrMissingChunksAreDetected() throws {
        let size = SnapshotFormat.fixedHeaderBytes + Int(bytes[16]) + Int(bytes[17]) << 8 + SnapshotFormat.digestBytes
        var starts: [Int] = []
        var offset = size
        while offset < bytes.count - SnapshotFormat.footerBytes {
            starts.append(offset)
            offset += SnapshotFormat.chunkHeaderBytes + Int(bytes[offset + 16]) + Int(bytes[offset + 17]) << 8
        }
        try #require(starts.count == 4 && offset == bytes.count - SnapshotFormat.footerBytes)
        let (first, second, third) = (bytes[starts[0]..<starts[1]], bytes[starts[1]..<starts[2]], bytes[starts[2]...])
        try expectDamaged(Array(bytes[..<starts[0]] + second + first + third), "first two chunks swapped")
        try expectDamaged(Array(bytes[..<starts[0]] + second + third), "first chunk missing")
        try expectDamaged(Array(bytes[..<starts[2]] + second + third), "second chunk duplicated")
    }

    /// Returns the file with a different format version and a matching version checksum.
    private func bytes(ofVersion version: UInt8) -> [UInt8] {
        var changed = bytes
        changed[8] = version
        let check = Digest(of: Array(changed[..<12])).low
        for byte in 0..<4 { changed[12 + byte] = UInt8(truncatingIfNeeded: check >> UInt64(8 * byte)) }
        return changed
    }

    @Test func newerFormatIsNotReportedAsDamaged() throws {
        let version = SnapshotFormat.version + 1
        let changed = bytes(ofVersion: UInt8(version))
        for content in [changed, Array(changed[..<20])] {
            try folder.write(name, content)
            let failure = SnapshotFailure.tooNew(file: folder.file(name), version: version)
            #expect(throws: failure) { _ = try storage.chunks(of: original) }
            #expect(storage.list(group: "rfmd", shard: 3).damaged == [failure])
        }
    }

    @Test func olderFormatIsNamedInTheError() throws {
        try folder.write(name, bytes(ofVersion: 1))
        let failure = SnapshotFailure.damaged(
            file: folder.file(name),
            reason: "its format 1 is too old for this version of rfmd (byte 8 of \(bytes.count))")
        #expect(throws: failure) { _ = try storage.chunks(of: original) }
    }

    @Test func misnamedSnapshotIsRejected() throws {
        for other in [
            identity(batch: 13), identity(batch: 12, shard: 4), identity(batch: 12, group: "x"),
            identity(batch: 12, chain: 8),
        ] {
            let otherName = SnapshotName(other).text
            try folder.write(otherName, bytes)
            #expect(throws: SnapshotFailure.self) { _ = try storage.chunks(of: other) }
            #expect(!storage.list(group: other.group, shard: other.shard).usable.contains { $0 != original })
            unlink(folder.file(otherName))
        }
        var otherRecord = original
        otherRecord.journalRecord.append(1)
        #expect(throws: SnapshotFailure.self) { _ = try storage.chunks(of: otherRecord) }
    }

    @Test func nonRegularFileIsNotRead() throws {
        unlink(folder.file(name))
        #expect(mkfifo(folder.file(name), 0o600) == 0)
        #expect(throws: SnapshotFailure.damaged(file: folder.file(name), reason: "this is not a regular file")) {
            _ = try storage.chunks(of: original)
        }
        unlink(folder.file(name))
        #expect(symlink("/dev/zero", folder.file(name)) == 0)
        #expect(storage.list(group: "rfmd", shard: 3).damaged.count == 1)
        #expect(folder.openDescriptors == 0)
    }

    /// Forges files that have valid checksums but wrong chunk lengths.
    @Test(arguments: [(0, 128 << 20 + 1), (0, 1 << 30), (0, 1), (4_000_000_000, 40), (1, 40)])
    func forgedChunkLengthsAreRejected(extraStoredBytes: Int, length: Int) throws {
        let compressor = try #require(Compressor())
        let content = [UInt8](repeating: 5, count: 40)
        let compressed = try #require(content.withUnsafeBytes { compressor.chunk($0, index: 0) })
        let forged = chunk(Array(compressed.bytes))
        let stored = forged.count - SnapshotFormat.chunkHeaderBytes
        forged.replace(at: 16, with: UInt32(stored + extraStoredBytes))
        forged.replace(at: 20, with: UInt32(length))
        let digest = SnapshotFormat.chunkDigest(forged.bytes, index: 0)
        forged.replace(at: 0, with: digest.high)
        forged.replace(at: 8, with: digest.low)
        let file = try #require(SnapshotFormat.header(original))
        let headerDigest = Digest(of: Array(file.array.dropLast(SnapshotFormat.digestBytes)))
        file.append(contentsOf: forged.bytes)
        let footer = SnapshotFooter(
            chunks: 1, fileBytes: UInt64(file.count + SnapshotFormat.footerBytes), contentBytes: UInt64(length),
            digest: SnapshotFormat.chain(headerDigest, digest))
        file.append(contentsOf: footer.encoded.array)
        try expectDamaged(file.array, "stored \(stored + extraStoredBytes), length \(length)")
    }

    @Test func forgedHeaderLengthIsRejected() throws {
        var changed = bytes
        for byte in 16..<20 { changed[byte] = 0xFF }
        try expectDamaged(changed, "a header length of 4 GiB")
    }
}
