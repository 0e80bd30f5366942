// The ordered record of everything that happens in a run. It is always hashed, and is printed on request.
import Model

/// The trace of one run. Two runs are identical if their trace digests are equal.
final class Trace {
    private(set) var digest = Digest.zero
    private(set) var count = 0
    /// The start time of the run. Printed times are relative to it.
    var origin: Int64 = 0
    private let buffer = ByteBuffer(capacity: 1_024)
    private let show: ((String) -> Void)?

    init(show: ((String) -> Void)?) { self.show = show }

    func record(_ now: Int64, _ text: @autoclosure () -> String) {
        let line = text()
        count += 1
        buffer.append(digest)
        buffer.append(now)
        buffer.append(text: line)
        // Hash in blocks, because one digest of many lines is cheaper than one digest per line.
        if buffer.count > 4_096 { updateDigest() }
        show?("\(Trace.pad(now - origin)) \(line)")
    }

    func updateDigest() {
        digest = Digest(of: buffer.bytes)
        buffer.removeAll()
        buffer.append(digest)
    }

    private static func pad(_ now: Int64) -> String {
        let text = String(now)
        return String(repeating: " ", count: max(0, 8 - text.count)) + text
    }
}
