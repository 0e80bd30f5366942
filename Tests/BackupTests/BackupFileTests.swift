// Tests the backup file: what is written can be read, and nothing else can.
import Codec
import Foundation
import Model
import SnapshotStore
import TestSupport
import Testing
import Worker

@testable import Backup

@Suite struct BackupFileTests {
    private func source(_ bytes: [UInt8], step: Int = .max) -> ByteSource {
        var rest = bytes[...]
        return { buffer in
            let piece = rest.prefix(min(step, buffer.count))
            piece.withUnsafeBytes { buffer.copyMemory(from: $0) }
            rest = rest.dropFirst(piece.count)
            return piece.count
        }
    }

    /// Returns the magic, and then the kind and the chunk of each frame.
    private func pieces(time: Int64 = 5, _ body: (BackupWriter) throws -> Void) throws -> [[UInt8]] {
        var pieces: [[UInt8]] = []
        let writer = try BackupWriter(time: time, group: "g") { pieces.append(Array($0)) }
        try body(writer)
        try writer.finish()
        return pieces
    }

    private func refusal(_ bytes: some Sequence<UInt8>) -> String? {
        do { _ = try BackupReader(name: "it", source(Array(bytes))).verify() } catch { return error.text }
        return nil
    }

    @Test func sectionsOfSeveralFramesSurviveShortReadsAndSkipping() throws {
        let large = [UInt8](repeating: 7, count: BackupFormat.frameBytes + 1)
        var record = CopiedRecord(key: [], value: nil)
        (record.offset, record.timestamp, record.headers) = (9, 0, [RecordHeader(name: "é", value: nil)])
        let records = [CopiedRecord(key: nil, value: large), record]
        var manifest = BackupManifest()
        let file = try pieces { writer in
            for name in ["skipped", "a/b"] { try writer.write(file: name, from: source(large)) }
            try writer.beginRecords(.relay, partition: 3)
            for record in records { try writer.append(record) }
            writer.manifest.sources = ["b": [.init(offset: 10, previous: .init(record)), .init(offset: 0)], "a": []]
            manifest = writer.manifest
        }
        let reader = try BackupReader(name: "it", source(file.flatMap(\.self), step: 3))
        var (bytes, read) = ([UInt8](), [CopiedRecord]())
        while let section = try reader.next() {
            if case .file("a/b") = section { try reader.chunks { bytes += $0 } }
            if case .records(.relay, 3) = section { try reader.records { read.append($0) } }
        }
        #expect([bytes == large, read == records] == [true, true])
        #expect(reader.manifest == manifest && manifest.files["a/b"] == large.count && manifest.records == ["relay": 2])
    }

    @Test func everyChangeAndEveryTruncationIsRefused() throws {
        let parts = try pieces { try $0.write(file: "f", from: source([1, 2, 3], step: 1)) }
        let file = parts.flatMap(\.self)
        #expect(refusal(file) == nil)
        for index in file.indices {
            #expect(refusal(file[..<index])?.contains(index < 8 ? "not a backup" : "truncated") == true)
            for bit in 0..<8 {
                #expect(refusal(file[..<index] + [file[index] ^ 1 << bit] + file[(index + 1)...]) != nil)
            }
        }
        #expect(refusal(file + [0])?.contains("follows its end") == true)
        let other = try pieces(time: 6) { try $0.write(file: "f", from: source([1, 2, 3], step: 1)) }
        for tail in [parts[9...], parts[5...], other[7...]] {
            #expect(refusal((parts[..<7] + tail).joined())?.contains("checksum") == true)
        }
    }

    /// `rfmd backup` wrote this file from a real broker. Never regenerate it.
    @Test func theFirstFormatStillOpens() throws {
        let path = Repository.root.appending(path: "Tests/Backups/format-1.rfmbackup").path
        let manifest = try BackupReader(path: path).verify()
        #expect(manifest.time == 1_798_430_705_628 && !manifest.servicesWereStopped)
        #expect(manifest.release == "0.4.0" && manifest.group == "rfmd" && manifest.topics["relay"] == "rfm.relay")
        let counts: [Int] = [manifest.partitions, manifest.customers, manifest.erased, manifest.aliases]
        #expect(counts == [12, 2, 1, 0])
        let last = CopiedRecord(key: nil, value: Array(#"{"type":"erase","customer_id":"gone"}"#.utf8))
        #expect(manifest.sources["shop"]?.map(\.offset) == [6, 0])
        #expect(manifest.sources["shop"]?.first?.previous?.digest == RecordFingerprint(last).digest)
    }

    @Test func theVersionsTopicOfTheFirstFormatIsRead() throws {
        let reader = try BackupReader(path: Repository.root.appending(path: "Tests/Backups/format-1.rfmbackup").path)
        var records: [VersionsRecord?] = []
        while let section = try reader.next() {
            guard case .records(.versions, _) = section else { continue }
            try reader.records { records.append(VersionsRecord(key: $0.key, value: $0.value, group: "rfmd")) }
        }
        #expect(!records.contains(nil) && records.contains(VersionsRecord(.complete(shard: 0), text: "1")))
        #expect(records.contains { $0?.version?.digest.description == "92a073bde33aa3907d309bf9df157654" })
    }

    @Test func aNewerFormatIsNotCalledDamage() throws {
        var file = BackupFormat.magic
        try withUnsafeBytes(of: UInt32(2)) { try FrameWriter { file += $0 }.write(kind: 1, $0) }
        #expect(refusal(file)?.hasPrefix("it has format 2: use the release") == true)
    }

    @Test(arguments: ["", "/a", "../a", "a/../../b", "a/."])
    func aFileNameCannotLeaveItsFolder(name: String) throws {
        #expect(refusal(try pieces { try $0.write(file: name, from: source([])) }.joined()) != nil)
    }

    @Test func aFileIsPrivateAndReplacedOnlyWhenComplete() throws {
        let folder = try TemporaryFolder()
        let (path, link) = (try folder.write("old", to: "file"), folder.url("link").path)
        symlink(path, link)
        for fails in [true, false] {
            try? StreamFile.write(link) { (sink) throws(TextFailure) in
                try withUnsafeBytes(of: UInt8(ascii: "n"), sink)
                if fails { throw TextFailure(text: "interrupted") }
            }
            #expect(try String(contentsOfFile: path, encoding: .utf8) == (fails ? "old" : "n"))
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.url.path).sorted() == ["file", "link"])
        }
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        withExtendedLifetime(folder) {}
    }
}
