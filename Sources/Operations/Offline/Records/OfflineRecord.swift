// Records that commands read outside the daemon, either from the lines of a file or from a topic.
import Glibc
import Intake
import Model
import Worker

/// A record whose bytes are borrowed from its reader, together with its location.
package struct OfflineRecord {
    /// The file or partition that a record comes from. All records with the same origin share one instance.
    package final class Origin {
        /// The path of the file, or nil if the record comes from a topic.
        package let file: String?
        /// The partition of the record. For a file, this is partition 0 of the input that supplies the mapping.
        package let partition: TopicPartition

        package init(file: String? = nil, _ partition: TopicPartition) {
            (self.file, self.partition) = (file, partition)
        }
    }

    package let origin: Origin
    /// The offset of the record. For a file, this is the line number counted across all files.
    package var offset: Int64
    /// The line number within the file.
    package var line = 0
    /// The Kafka timestamp, in milliseconds since the Unix epoch.
    package var timestamp: Int64?
    package var key: UnsafeRawBufferPointer?
    /// Whether the key is known. Most files contain only values.
    package var hasKnownKey = true
    package var value: UnsafeRawBufferPointer?
    package var headers: [RecordHeader] = []

    package var location: String { origin.file.map { "line \(line) of '\($0)'" } ?? "\(origin.partition)@\(offset)" }
}

extension OfflineRecord {
    /// Copies a record's key and value into `bytes`, which must outlive the result.
    package init(_ record: CopiedRecord, origin: Origin, offset: Int64, in bytes: ByteBuffer) {
        bytes.removeAll()
        bytes.append(contentsOf: (record.key ?? []) + (record.value ?? []))
        let keyEnd = record.key?.count ?? 0
        self.init(origin: origin, offset: offset, timestamp: record.timestamp, headers: record.headers)
        if record.key != nil { key = UnsafeRawBufferPointer(rebasing: bytes.bytes[..<keyEnd]) }
        if record.value != nil { value = UnsafeRawBufferPointer(rebasing: bytes.bytes[keyEnd...]) }
    }
}

/// A source that returns records in order.
package protocol OfflineRecords: AnyObject {
    /// Returns the next record, or nil at the end. Its bytes are valid until the next call.
    func next() throws(TextFailure) -> OfflineRecord?
}

/// Reads records from several files in sequence. A line is either a JSON object or the output of
/// kafka-console-consumer, where a tab separates the key from the value.
package final class FileRecords: OfflineRecords {
    private var files: ArraySlice<String>
    private let command: String
    private let config: String?
    private let allowsArrays: Bool
    private var lines: LineReader?
    private var origin: OfflineRecord.Origin
    /// The total number of lines in the earlier files.
    private var linesBefore = 0

    /// The records will be decoded with the mapping of `input`. If a file is in the wrong format, the error message
    /// suggests converting it and piping the result to `command`. `config` is the configuration path to use in that
    /// suggestion.
    package init(_ files: [String], _ input: OfflineInput, command: String, config: String?) {
        (self.files, self.command, self.config) = (files[...], command, config)
        allowsArrays = input.source?.readsArrays == true
        origin = OfflineRecord.Origin(file: "", TopicPartition(topic: input.topic, partition: 0))
    }

    package func next() throws(TextFailure) -> OfflineRecord? {
        while true {
            if let line = try lines?.next() {
                if line.isEmpty { continue }
                return record(line)
            }
            guard let next = files.popFirst() else { return nil }
            origin = OfflineRecord.Origin(file: next, origin.partition)
            linesBefore += lines?.number ?? 0
            lines = try LineReader(next, allowsArrays: allowsArrays, command: command, config: config)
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

    /// Returns the start index of the value that follows the key, or nil if the line has no key.
    private static func valueStart(_ line: UnsafeRawBufferPointer) -> Int? {
        guard let base = line.baseAddress, memchr(base, 0x09, line.count) != nil else { return nil }
        var at = 0
        while let tab = line[at...].firstIndex(of: 0x09) {
            let rest = line[(tab + 1)...]
            // A key may be a JSON object, as in Debezium. Within an object, a value never directly follows a closing
            // brace, so a tab there must separate the key from the value.
            let followsKey = line.first != UInt8(ascii: "{") || line[tab - 1] == UInt8(ascii: "}")
            if followsKey, rest.first == UInt8(ascii: "{") || rest.elementsEqual("null".utf8) { return tab + 1 }
            at = tab + 1
        }
        return nil
    }
}
