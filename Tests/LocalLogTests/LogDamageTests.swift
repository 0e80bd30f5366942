// Tests that the log reports damage instead of returning wrong records, and refuses files and folders that it cannot trust.
import Foundation
import SQLite
import TestSupport
import Testing
import Worker

@testable import LocalLog

@Suite struct LogDamageTests {
    private let log: TestLog
    private let partition: TopicPartition

    /// Begins with three batches of two records.
    init() throws {
        let (log, partition) = (try TestLog(), TopicPartition(topic: "events", partition: 0))
        try log.create(partition.topic)
        try log.append([0, 2, 4].map { (partition, numbered($0..<$0 + 2)) })
        (self.log, self.partition) = (log, partition)
    }

    private func expectFatal(_ fragments: String..., from body: () throws -> Void) {
        let failure = #expect(throws: TransportFailure.self, performing: body)
        #expect(
            failure?.kind == "fatal" && fragments.allSatisfy { failure?.text.contains($0) == true },
            "\(failure?.text ?? "")")
    }

    /// Checks that a reader, a consumer and the daemon's status all report the damage, and name the restore.
    private func expectDamage(_ reason: String) throws {
        let message = "log.db is damaged (\(reason))"
        #expect(try log.sweeper.status.problem == nil)
        expectFatal(message, "rfmd restore") { _ = try log.read(partition) }
        #expect(try log.sweeper.status.problem?.contains(message) == true)
        let source = try log.consumer()
        try source.assign([partition: 0])
        var records: [RawRecord] = []
        expectFatal(message) { _ = try source.take(partition, limit: 10, into: &records) }
        #expect(records.isEmpty)
    }

    @Test func aFlippedBitInTheFileIsReportedAndSparesOtherTopics() throws {
        let other = try log.create("other", ["retention.ms": "1"])
        try log.append([(nil, "intact")], to: other)
        log.close()
        var bytes = try Data(contentsOf: URL(filePath: log.log.path))
        bytes[try #require(bytes.range(of: Data("record 3;".utf8))).lowerBound] ^= 1
        try bytes.write(to: URL(filePath: log.log.path))
        try expectDamage("the batch up to offset 3 of events[0] is corrupt")
        #expect(try log.read(other) == [Entry(0, nil, "intact")])
        let problems = try log.sweeper.sweep(at: log.start + 100 * day)
        #expect(problems.map { $0.contains("is damaged") } == [true])
        #expect(try log.range(of: other) == 1..<1)
    }

    @Test func everyBitOfABatchIsCheckedAndSoIsItsOffset() throws {
        let stored = try log.file.read { try $0.rows("SELECT bytes FROM batches ORDER BY id") { $0.bytes(0) } }[0]
        func isAccepted(_ bytes: [UInt8], last: Int64 = 1) -> Bool {
            bytes.withUnsafeBytes { (try? RecordBatch($0, last: last, of: partition)) != nil }
        }
        #expect(isAccepted(stored) && !isAccepted(stored, last: 2))
        for bit in 0..<stored.count * 8 {
            var bytes = stored
            bytes[bit / 8] ^= 1 << (bit % 8)
            #expect(!isAccepted(bytes), "bit \(bit)")
        }
        #expect(!stored.indices.contains { isAccepted(Array(stored[..<$0])) })
    }

    @Test(arguments: 0..<3)
    func aMissingRowIsReported(row: Int) throws {
        try log.file.write {
            try $0.execute("DELETE FROM batches WHERE id = (SELECT id FROM batches ORDER BY id LIMIT 1 OFFSET \(row))")
        }
        try expectDamage("offset \(2 * row) of events[0] is missing")
    }

    @Test(arguments: ["", "This is not a database, although it is long enough to hold the header of one."])
    func aReplacedFileIsNotTakenForANewLog(contents: String) throws {
        log.close()
        try Data(contents.utf8).write(to: URL(filePath: log.log.path))
        expectFatal("is damaged", "rfmd restore") { try log.log.create() }
        expectFatal("is damaged", "rfmd restore") { _ = try log.read(partition) }
    }

    @Test func nothingIsAcknowledgedOnceTheFileIsDeleted() throws {
        try FileManager.default.removeItem(atPath: log.log.path)
        expectFatal("moved or deleted while rfmd ran") { try log.log.write([([1], [2])], to: partition.topic) }
        expectFatal("log.db-wal remains") { try log.log.create() }
    }

    @Test func aNewerFormatIsRefusedAndLeftAsItIs() throws {
        try log.file.write { try $0.execute("PRAGMA user_version = \(LogSchema.version + 1)") }
        log.close()
        let before = FileManager.default.contents(atPath: log.log.path)
        expectFatal("was written by a newer rfmd") {
            try log.log.create()
            try log.log.declare([TopicSpecification(name: "new", partitions: 1, configuration: [])])
        }
        expectFatal("was written by a newer rfmd") { _ = try log.read(partition) }
        #expect(FileManager.default.contents(atPath: log.log.path) == before)
    }
}

@Suite struct DataFolderTests {
    /// The lines have the form that proc(5) describes, with and without optional fields.
    @Test(
        arguments: [
            (0x35, "90 28 0:53 / /srv rw,relatime shared:47 - nfs4 nas:/srv rw,vers=4.2\n", "nfs4"),
            (0x35, "90 28 0:53 / /srv rw - cifs //nas/share rw\n", "cifs"),
            (0x35, "90 28 0:53 / /srv rw shared:1 master:2 - fuse.sshfs ann@nas:/ rw\n", "fuse.sshfs"),
            (0x35, "90 28 0:53 / /srv rw - fuse.bindfs /data rw\n", nil),
            (0x35, "90 28 0:54 / /other rw - nfs nas:/other rw\n", nil),
            (0x801, "28 1 8:1 / /mnt/nfs rw - ext4 nfs rw\n", nil),
            // A minor number above 255, and a major one above 4,095, are split over two fields of the device number.
            (0x10_002C, "90 28 0:300 / /srv rw - nfs nas:/srv rw\n", "nfs"),
            (0x1000_0000_0102, "90 28 4097:2 / /srv rw - gfs2 /dev/shared rw\n", "gfs2"),
            (0x35, "\n", nil),
        ] as [(UInt, String, String?)])
    func networkFileSystemsAreRecognised(device: UInt, line: String, type: String?) {
        #expect(DataFolder.networkType(ofDevice: device, in: line).map(String.init) == type)
    }

    @Test func onlyItsOwnerMayEnterANewFolder() throws {
        let log = try TestLog()
        let attributes = try FileManager.default.attributesOfItem(atPath: log.log.folder)
        #expect(attributes[.posixPermissions] as? Int == 0o700)
    }

    @Test func onlyItsOwnerMayReadTheLogInAFolderThatIsOpenToAll() throws {
        let folder = try TemporaryFolder()
        chmod(folder.url.path, 0o755)
        let log = LocalLog(folder: folder.url.path, group: "group", instance: "test")
        try log.create()
        let file = try log.open()
        for path in [log.path, file.folder.walPath, "\(log.path)-shm"] {
            #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        }
        withExtendedLifetime(file) {}
    }

    @Test func aFolderHasOneDaemonAtATime() throws {
        let log = try TestLog()
        do {
            let lock = try log.log.claim()
            let failure = #expect(throws: TransportFailure.self) { try log.log.claim() }
            #expect(failure?.text.hasPrefix("another rfmd is already running") == true)
            withExtendedLifetime(lock) {}
        }
        _ = try log.log.claim()
    }
}
