// Fuzzes the display of dead letters. Anyone can write to the dead-letter topic, so arbitrary content must be safe to
// print, both to a terminal and as JSON.
import Commands
import DeadLetters
import Model
import Worker

extension FuzzTarget {
    static let deadLetters = FuzzTarget(
        "letters",
        tokens: [
            "reason", "topic", "partition", "offset", "timestamp", "exception.message", "truncated", "true", "not_json",
            "shop.events", "-9223372036854775808", "9223372036854775807", "2147483647", "\u{1B}[2J", "\u{202E}", "\"\\",
        ], check: { bytes throws(Finding) in try DeadLettersCheck.run(bytes) })
}

/// Parses the id of a dead letter and formats it again.
enum DeadLetterIDText {
    static func read(_ text: String) -> String? { DeadLetterID(text).map { "\($0)" } }
}

private enum DeadLettersCheck {
    /// The dead-letter headers that `rfmd dlq` reads.
    private static let names = [
        "topic", "reason", "partition", "offset", "timestamp", "exception.message", "truncated", "replayed",
    ]

    static func run(_ bytes: UnsafeRawBufferPointer) throws(Finding) {
        var inputReader = FuzzInputReader(bytes)
        var headers: [RecordHeader] = []
        for name in names {
            guard let value = inputReader.optional({ [UInt8]($0.lengthPrefixedBytes()) }) else { continue }
            headers.append(RecordHeader(name: DeadLetter.headerPrefix + name, value: value))
        }
        for _ in 0..<inputReader.byte() % 3 {
            headers.append(
                RecordHeader(
                    name: inputReader.text(), value: inputReader.optional { [UInt8]($0.lengthPrefixedBytes()) }))
        }
        let raw = RawRecord(
            offset: 0, timestamp: nil, key: inputReader.optional { $0.lengthPrefixedBytes() },
            value: inputReader.isEmpty ? nil : inputReader.remaining, message: nil)
        let id = DeadLetterID(partition: 3, offset: 77)
        guard
            let deadLetter = StoredDeadLetter(
                CopiedRecord(raw, headers: headers), at: id, isReplayed: headers.count % 2 == 0)
        else { return }
        let buffer = ByteBuffer()
        DeadLetterText.appendLine(deadLetter, to: buffer)
        try checkTerminalSafe(buffer, lines: 1)
        buffer.removeAll()
        DeadLetterText.appendDetails(deadLetter, to: buffer)
        try checkTerminalSafe(buffer, lines: nil)
        buffer.removeAll()
        DeadLetterText.appendTotals([deadLetter.reason: 1], replayed: 0, to: buffer)
        try checkTerminalSafe(buffer, lines: 1)
        for includesContents in [false, true] {
            buffer.removeAll()
            DeadLetterText.appendJSON(deadLetter, includesContents: includesContents, to: buffer)
            try Finding.require(
                StrictJSON.isObject(buffer.bytes, depth: 8) && buffer.bytes.dropLast().allSatisfy { $0 >= 0x20 },
                "not a single line of JSON: \(String(decoding: buffer.bytes, as: UTF8.self))")
        }
    }

    /// Checks that the output contains no terminal control characters other than line feeds. If `lines` is set, also
    /// checks the line count.
    private static func checkTerminalSafe(_ buffer: ByteBuffer, lines: Int?) throws(Finding) {
        let text = String(decoding: buffer.bytes, as: UTF8.self)
        for scalar in text.unicodeScalars where scalar != "\n" {
            try Finding.require(
                !scalar.isTerminalControl, "\\u{\(String(scalar.value, radix: 16))} is printed unescaped")
        }
        let count = text.unicodeScalars.filter { $0 == "\n" }.count
        if let lines { try Finding.require(count == lines, "\(count) lines instead of \(lines)") }
    }
}
