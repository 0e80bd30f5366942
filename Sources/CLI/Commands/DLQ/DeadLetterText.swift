// Formats dead letters as text or JSON. Their contents are untrusted and may be printed to a terminal, so they are
// escaped.
import Codec
import DeadLetters
import Model
import TextIO
import Worker

package enum DeadLetterText {
    /// Appends one line of `rfmd dlq list`.
    package static func appendLine(_ deadLetter: StoredDeadLetter, to buffer: ByteBuffer) {
        let id = TextTable.padded("\(deadLetter.id)", 12)
        let time = deadLetter.timestamp.map { CivilTime.text($0) } ?? "-"
        let source = TextTable.padded(ShellText.escaped("\(deadLetter.source)@\(deadLetter.offset)"), 32)
        let flags = (deadLetter.isTruncated ? " (truncated)" : "") + status(deadLetter)
        buffer.append(
            text:
                "\(id) \(TextTable.padded(time, 24)) \(source) \(ShellText.escaped(deadLetter.reason)): \(ShellText.escaped(deadLetter.message))\(flags)\n"
        )
    }

    /// Appends the summary line of `rfmd dlq list`, with the number of dead letters for each reason.
    package static func appendTotals(_ counts: [String: Int], replayed: Int, dismissed: Int = 0, to buffer: ByteBuffer)
    {
        let reasons = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map {
            "\($0.value) \(ShellText.escaped($0.key))"
        }
        let total = counts.values.reduce(0, +)
        buffer.append(
            text:
                "\(countText(total))\(total == 0 ? "" : ": " + reasons.joined(separator: ", ")); \(replayed) replayed"
                + (dismissed > 0 ? ", \(dismissed) dismissed\n" : "\n")
        )
    }

    private static func status(_ deadLetter: StoredDeadLetter) -> String {
        if deadLetter.isDismissed { return " (dismissed)" }
        return deadLetter.isReplayed ? " (replayed)" : deadLetter.supersededBy != nil ? " (superseded)" : ""
    }

    static func countText(_ count: Int) -> String { count.counted("dead letter") }

    /// Appends all details of one dead letter.
    package static func appendDetails(_ deadLetter: StoredDeadLetter, to buffer: ByteBuffer) {
        func line(_ name: String, _ value: String) { buffer.append(text: "\(TextTable.padded(name, 10)) \(value)\n") }
        line("id", "\(deadLetter.id)\(status(deadLetter))")
        line("record", ShellText.escaped("\(deadLetter.source)@\(deadLetter.offset)"))
        line("time", deadLetter.timestamp.map { CivilTime.text($0) } ?? "-")
        line("reason", "\(ShellText.escaped(deadLetter.reason)): \(ShellText.escaped(deadLetter.message))")
        if deadLetter.isTruncated {
            line("truncated", "the value was replaced by a note; the original record may still be in its input")
        }
        line("key", deadLetter.record.key.map(text) ?? "none")
        for header in deadLetter.originalHeaders {
            line("header", "\(ShellText.escaped(header.name)): \(header.value.map(text) ?? "none")")
        }
        line("value", deadLetter.record.value.map { "\($0.count.counted("byte"))\n\(text($0))" } ?? "none")
        buffer.append(contentsOf: "\n")
    }

    /// Appends a dead letter as one line of JSON. The headers and the value are included only if `includesContents` is
    /// true.
    package static func appendJSON(_ deadLetter: StoredDeadLetter, includesContents: Bool, to buffer: ByteBuffer) {
        buffer.append(text: "{\"letter\":\"\(deadLetter.id)\",\"topic\":")
        buffer.appendJSON(deadLetter.source.topic)
        buffer.append(
            text: ",\"partition\":\(deadLetter.source.partition),\"offset\":\(deadLetter.offset),\"timestamp\":")
        buffer.appendTimestamp(deadLetter.timestamp)
        buffer.append(contentsOf: ",\"reason\":")
        buffer.appendJSON(deadLetter.reason)
        buffer.append(contentsOf: ",\"message\":")
        buffer.appendJSON(deadLetter.message)
        buffer.append(text: ",\"truncated\":\(deadLetter.isTruncated),\"replayed\":\(deadLetter.isReplayed)")
        buffer.append(text: ",\"superseded\":\(deadLetter.supersededBy != nil),\"dismissed\":\(deadLetter.isDismissed)")
        buffer.appendMember("key", deadLetter.record.key)
        if includesContents {
            buffer.appendMember(headers: deadLetter.originalHeaders)
            buffer.appendMember("value", deadLetter.record.value)
        }
        buffer.append(contentsOf: "}\n")
    }

    private static func text(_ bytes: [UInt8]) -> String { ShellText.escaped(String(decoding: bytes, as: UTF8.self)) }
}
