// Records that are looked at outside of the daemon's work: lines of files, or what a topic holds.
import Glibc
import Intake
import Model
import Worker

/// A record as borrowed bytes, and where it stands.
struct OfflineRecord {
    /// Where it and its neighbours stand.
    final class Origin {
        /// nil: `partition` is that of a topic.
        let file: String?
        /// Of a file: 0 of the topic whose input it is read by.
        let partition: TopicPartition

        init(file: String? = nil, _ partition: TopicPartition) { (self.file, self.partition) = (file, partition) }
    }

    let origin: Origin
    /// Of a file: the number of the line, with those of the files before it.
    var offset: Int64
    /// In its file.
    var line = 0
    /// ms since 1970.
    var timestamp: Int64?
    var key: UnsafeRawBufferPointer?
    /// False in most files: then nobody knows the record's key.
    var hasKnownKey = true
    var value: UnsafeRawBufferPointer?
    var headers: [RecordHeader] = []

    var place: String { origin.file.map { "line \(line) of '\($0)'" } ?? "\(origin.partition)@\(offset)" }
}

/// Gives out records in their order.
protocol OfflineRecords: AnyObject {
    /// Valid until the next call; nil at the end.
    func next() throws(FileFailure) -> OfflineRecord?
}

/// The records of some files, one after the other: a JSON object a line, or what kafka-console-consumer prints of a record, its key before a tab.
final class FileRecords: OfflineRecords {
    private var files: ArraySlice<String>
    private let command: String
    private let mayBeArrays: Bool
    private var lines: LineReader?
    private var origin: OfflineRecord.Origin
    /// Of the files before this one.
    private var linesBefore = 0

    /// They are read by `input`. `command` reads such files: it stands in advice.
    init(_ files: [String], _ input: OfflineInput, command: String) {
        (self.files, self.command) = (files[...], command)
        mayBeArrays = input.source?.readsArrays == true
        origin = OfflineRecord.Origin(file: "", TopicPartition(topic: input.topic, partition: 0))
    }

    func next() throws(FileFailure) -> OfflineRecord? {
        while true {
            if let line = try lines?.next() {
                if line.isEmpty { continue }
                return record(line)
            }
            guard let next = files.popFirst() else { return nil }
            origin = OfflineRecord.Origin(file: next, origin.partition)
            linesBefore += lines?.number ?? 0
            lines = try LineReader(next, mayBeArrays: mayBeArrays, command: command)
        }
    }

    private func record(_ line: UnsafeRawBufferPointer) -> OfflineRecord {
        let number = lines?.number ?? 0
        var record = OfflineRecord(
            origin: origin, offset: Int64(linesBefore + number), line: number, hasKnownKey: false,
            value: line)
        if line.elementsEqual("null".utf8) { record.value = nil }
        guard let start = FileRecords.valueStart(line) else { return record }
        let fields = line[..<(start - 1)].split(separator: 0x09, omittingEmptySubsequences: false)
        record.value = UnsafeRawBufferPointer(rebasing: line[start...])
        if record.value?.elementsEqual("null".utf8) == true { record.value = nil }
        for field in fields {
            let text = UnsafeRawBufferPointer(rebasing: field)
            let time = ["CreateTime:", "LogAppendTime:"].first { text.starts(with: $0.utf8) }
            if let time {
                record.timestamp = Int64(String(decoding: text.dropFirst(time.utf8.count), as: UTF8.self))
            } else if !["Partition:", "Offset:", "NO_HEADERS"].contains(where: { text.starts(with: $0.utf8) }) {
                record.key = text.elementsEqual("null".utf8) ? nil : text
                record.hasKnownKey = true
            }
        }
        return record
    }

    /// Where the value begins behind a key; nil if there is no such thing.
    private static func valueStart(_ line: UnsafeRawBufferPointer) -> Int? {
        guard let base = line.baseAddress, memchr(base, 0x09, line.count) != nil else { return nil }
        var at = 0
        while let tab = line[at...].firstIndex(of: 0x09) {
            let rest = line[(tab + 1)...]
            // A key may be an object, as Debezium's are. Inside of one no value follows a brace.
            let isBehindKey = line.first != UInt8(ascii: "{") || line[tab - 1] == UInt8(ascii: "}")
            if isBehindKey, rest.first == UInt8(ascii: "{") || rest.elementsEqual("null".utf8) { return tab + 1 }
            at = tab + 1
        }
        return nil
    }
}
