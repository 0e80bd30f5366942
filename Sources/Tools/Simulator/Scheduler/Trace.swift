// The ordered log of everything that happens in a simulated run. It is hashed, and is printed on request with more detail.
import Model

/// The trace of one run. Two runs are identical if their trace digests are equal.
final class Trace {
    private(set) var digest = Digest.zero
    private(set) var count = 0
    /// The start time of the run. Printed times are relative to it.
    var origin: Int64 = 0
    private let buffer = ByteBuffer(capacity: 1_024)
    private let printTraceLine: ((String) -> Void)?

    init(printTraceLine: ((String) -> Void)?) { self.printTraceLine = printTraceLine }

    func record(_ timestamp: Int64, _ text: @autoclosure () -> String) {
        let line = text()
        count += 1
        buffer.append(digest)
        buffer.append(timestamp)
        buffer.append(text: line)
        // Hash in blocks, because one digest of many lines is cheaper than one digest per line.
        if buffer.count > 4_096 { updateDigest() }
        show(timestamp, line)
    }

    /// Prints a line without hashing it. A run that prints no trace never builds the text.
    func show(_ timestamp: Int64, _ text: @autoclosure () -> String) {
        printTraceLine?("\(Trace.rightAligned(timestamp - origin)) \(text())")
    }

    func updateDigest() {
        digest = Digest(of: buffer.bytes)
        buffer.removeAll()
        buffer.append(digest)
    }

    private static func rightAligned(_ elapsed: Int64) -> String {
        let text = String(elapsed)
        return String(repeating: " ", count: max(0, 8 - text.count)) + text
    }
}
