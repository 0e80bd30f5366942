// Tests the commands that read a backup without Kafka, on a backup that caught merges at each of their steps.
import Backup
import Codec
import Config
import Engine
import Foundation
import History
import Intake
import Model
import Settings
import SnapshotStore
import TestSupport
import Testing
import TextIO
import Worker

@testable import Commands
@testable import Identity

@Suite struct BackupReadingTests {
    private static let time: Int64 = 1_750_000_000_000
    private let folder: TemporaryFolder
    private let configuration: Configuration
    /// It lacks the suffix, because backups are recognised by their content.
    private var path: String { folder.url("night").path }

    private static func purchase(_ id: String, _ amount: Int, month: Int = 4) -> CopiedRecord {
        let json = """
            {"type":"purchase","event_id":"e\(amount)","customer_id":"\(id)","order_id":"o\(amount)",\
            "occurred_at":"2025-0\(month)-10T10:00:00Z","amount":"\(amount)"}
            """
        return CopiedRecord(key: Array(id.utf8), value: Array(json.utf8))
    }

    /// In the end, ann has spent 15 under four ids, and bob 16.
    init() throws {
        folder = try TemporaryFolder()
        let yaml = "inputs: [{topic: shop}]\nidentity: {}\ntime: {clock: event}\npreset: adaptive\n"
        configuration = try Configuration.load(folder.write(yaml, to: "rfmd.yaml"), usesTopics: false)
        let (version, rules) = (configuration.version, configuration.rules)
        let genesis = Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: [:])
        let shards = (0..<3).map { _ in
            RecordApplier(
                engine: genesis.makeEngine(rules: rules, limits: version.limits), version: version,
                controlTopic: "rfm.events")
        }
        func partition(_ record: CopiedRecord) -> Int32 {
            (record.key ?? []).withUnsafeBytes { KeyPartitioner.crc32.partition(of: $0, among: 3) }
        }
        func apply(_ record: CopiedRecord) -> ControlRecord? {
            let shard = shards[Int(partition(record))]
            _ = record.withBytes { shard.apply($1, .init(input: 0, key: $0, timestamp: nil, wallTime: Self.time)) }
            return shard.handovers.popLast()?.record
        }
        let ann = Array("ann".utf8)
        var records: [(BackupTopic, CopiedRecord)] = [(.events, Self.purchase("bob", 16, month: 6))]
        var intake = [IntakeStateRecord.placement(.crc32)]
        _ = apply(Self.purchase("ann", 1))
        _ = apply(CopiedRecord(key: ann, value: ControlRecord(.suspend).encoded))
        for (name, amount) in [("leaving", 2), ("relayed", 4), ("joining", 8)] {
            let id = Array(name.utf8)
            var control = ControlRecord(.leave)
            (control.merge, control.survivor) = (Int64(amount), ann)
            let leave = CopiedRecord(key: id, value: control.encoded)
            _ = apply(Self.purchase(name, amount))
            let open = name == "joining" ? nil : control.merge
            intake.append(.alias(key: Digest(of: id), .init(id: id, into: ann, isExplicit: true, openMerge: open)))
            if name == "leaving" {
                records.append((.events, leave))
            } else if var state = apply(leave) {
                records.append((.relay, CopiedRecord(key: id, value: state.encoded)))
                state.kind = .join
                if open == nil { records.append((.events, CopiedRecord(key: ann, value: state.encoded))) }
            }
        }
        records += intake.map { (.intake, CopiedRecord(key: $0.key, value: $0.value)) }

        var file = Data()
        let writer = try BackupWriter(time: Self.time, group: configuration.settings.kafka.group) { file += $0 }
        for (index, shard) in shards.enumerated() {
            var record = JournalRecord(
                genesis: genesis, shard: Int32(index), batch: 1, slices: [], offsets: [:], version: version.digest,
                clock: shard.engine.clock, effects: .zero)
            let saved = BackupShard(record: record.seal(after: .zero), version: version.encoded, previousVersion: nil)
            shard.engine.takeEffects(nil)
            try writer.write(#require(saved), shard.engine)
        }
        for (topic, record) in records {
            try writer.beginRecords(topic, partition: topic == .intake ? 0 : partition(record))
            try writer.append(record)
        }
        let marks = folder.url("ticks.db").path
        try FollowUpStore(marks).add(.init(reason: "r", episode: 1, by: nil, at: Self.time), of: Array("called".utf8))
        try writer.write(file: "cockpit/ticks.db", from: StreamFile.source(marks))
        let segments = folder.url("segments.db").path
        _ = try SegmentStore(segments).replace(nil, with: .init(name: "quiet", rule: "true", author: nil, time: 1))
        try writer.write(file: "cockpit/segments.db", from: StreamFile.source(segments))
        (writer.manifest.topics, writer.manifest.openMerges) = (["events": "rfm.events"], 2)
        try writer.finish()
        try file.write(to: folder.url("night"))
    }

    private func rfmd(_ arguments: String..., input: Data = Data()) throws -> String {
        let run = try Command.run(Repository.binary(), arguments, input: input)
        return run.status == 0 ? run.outputText : "\(run.status): \(run.errorText)"
    }

    @Test func queriesCountEveryOrderOnce() throws {
        #expect(try rfmd("query", "--state", path, "--count", "--sum", "spend_total") == "2\t31\n")
        let file = try Data(contentsOf: folder.url("night"))
        #expect(try rfmd("query", "--state", "-", "--count", "spend_total == 15", input: file) == "1\n")
        #expect(try rfmd("explain", "--state", path, "--json", "ann").contains("relayed"))
        #expect(try rfmd("whatif", "--state", path, "--json", folder.url("rfmd.yaml").path).hasPrefix("{"))
    }

    @Test func verifyPrintsTheContentsOrRefuses() throws {
        #expect(try rfmd("backup", "--verify", path).contains(/open merges +2\n/))
        let cut = try Data(contentsOf: folder.url("night")).dropLast()
        #expect(try rfmd("backup", "--verify", "-", input: cut).contains(/^1: .*standard input is damaged/))
        #expect(try rfmd("query", "--state", "-", input: cut).contains(/^1: .*truncated/))
    }

    #if SLOW_TESTS
    @Test func theReportAndThePageLeaveNothingOnDisk() throws {
        #expect(try rfmd("report", path, "--month", "2025-04").contains("April 2025"))
        #expect(try rfmd("report", path, path).contains("cannot be combined"))
        #expect(try rfmd("explore", path, "--zone", "UTC").contains("--zone does not apply"))
        let explorer = try RunningExplorer("$RFMD explore night", in: folder.url)
        #expect(try explorer.text("/v1/count.txt?sum=spend_total") == "2\t31\n")
        #expect(try explorer.text("/v1/segments").contains("quiet"))
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.url.path)
        #expect(names.sorted() == ["night", "rfmd.yaml", "segments.db", "ticks.db"])
    }
    #endif

    @Test func aStoreCanBeginAsACopyInMemory() throws {
        let file = folder.url("ticks.db").path
        let copy = try Database(store: Database.inMemory + file)
        #expect(try copy.number("SELECT count(*) FROM ticks") == 1)
        try copy.execute("DELETE FROM ticks")
        #expect(try Database(file).number("SELECT count(*) FROM ticks") == 1)
    }

    @Test(arguments: [("leaving", 3), ("relayed", 2), ("bob", 1), ("called", 1), ("nobody", 0)])
    func anErasureIsVerifiedInEverySection(id: String, copies: Int) throws {
        var search = ErasureSearch(configuration, id: id, .terminal)
        search.searchBackups(in: folder.url.path)
        #expect(search.report.places.map(\.hits) == [copies] && search.report.isClean == (copies == 0))
        _ = try folder.write("RFMDBACK", to: "unfinished.tmp")
        search.searchBackups(in: folder.url.path)
        #expect(search.report.places.last?.failure?.contains("truncated") == true)
    }
}
