// Reads a file line by line, with a limit on line length. Read errors are thrown rather than treated as end of file.
import Glibc
import Model

package final class LineReader {
    private let descriptor: Int32
    private let path: String
    private let command: String
    private let config: String?
    /// Whether a line that holds a JSON array is a valid record.
    private let allowsArrays: Bool
    private var bytes: UnsafeMutableRawBufferPointer
    /// The range of `bytes` that has been read from the file but not yet returned.
    private var unread = 0..<0
    private var isAtEnd = false
    /// `hasStarted` is set by the first read. `hasText` is set once a line that is not blank has been returned.
    private var (hasStarted, hasText) = (false, false)
    /// The transcoder, if the file is in UTF-16.
    private var utf16: UTF16Text?
    /// The 1-based number of the last line returned.
    package private(set) var number = 0
    /// Called before each read, which may block.
    package var beforeReading: (() throws(TextFailure) -> Void)?

    private static let chunkBytes = 1 << 18

    /// Opens a file, or standard input if `path` is `-`. If the file is in the wrong format, the error message suggests
    /// converting it and piping the result to `command`. `config` is the configuration path to use in that suggestion.
    package init(_ path: String, allowsArrays: Bool, command: String, config: String?) throws(TextFailure) {
        (self.path, self.allowsArrays, self.command, self.config) = (path, allowsArrays, command, config)
        descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw TextFailure(text: "cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        bytes = .allocate(byteCount: 2 * LineReader.chunkBytes, alignment: 16)
    }

    deinit {
        bytes.deallocate()
        if descriptor > STDIN_FILENO { close(descriptor) }
    }

    /// Returns the next line without its terminator, or nil at the end of the file. The bytes are valid until the next
    /// call.
    package func next() throws(TextFailure) -> UnsafeRawBufferPointer? {
        var searched = 0
        while true {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[unread])
            if let (length, consumed) = end(of: rest, from: searched) {
                return try takeLine(rest, length: length, consumed: consumed)
            }
            // Search a trailing carriage return again, because a line feed may follow it.
            searched = rest.last == 0x0D ? rest.count - 1 : rest.count
            if isAtEnd { return rest.isEmpty ? nil : try takeLine(rest, length: rest.count, consumed: rest.count) }
            if searched > Limits.replayLineBytes {
                throw TextFailure(
                    text: "'\(path)', line \(number + 1), is longer than \(Limits.replayLineBytes) bytes: "
                        + "expected NDJSON, one event per line")
            }
            try readMore()
        }
    }

    /// Finds the first line terminator (LF, CR or CRLF). Returns the line's length and the number of bytes consumed,
    /// including the terminator. Returns nil if more input is needed.
    private func end(of rest: UnsafeRawBufferPointer, from: Int) -> (length: Int, consumed: Int)? {
        guard let base = rest.baseAddress else { return nil }
        func first(_ byte: Int32, before end: Int) -> Int? {
            memchr(base + from, byte, end - from).map { UnsafeRawPointer($0) - base }
        }
        let lineFeed = first(0x0A, before: rest.count)
        guard let carriageReturn = first(0x0D, before: lineFeed ?? rest.count) else {
            return lineFeed.map { ($0, $0 + 1) }
        }
        if carriageReturn + 1 == lineFeed { return (carriageReturn, carriageReturn + 2) }
        return carriageReturn + 1 == rest.count && !isAtEnd ? nil : (carriageReturn, carriageReturn + 1)
    }

    private func takeLine(
        _ rest: UnsafeRawBufferPointer, length: Int, consumed: Int
    ) throws(TextFailure) -> UnsafeRawBufferPointer {
        unread = unread.lowerBound + consumed..<unread.upperBound
        number += 1
        var line = UnsafeRawBufferPointer(rebasing: rest[..<length])
        line = cleaned(line)
        if !hasText && !line.isBlankLine {
            hasText = true
            try checkFormat(line)
        }
        return line
    }

    /// Removes editing artefacts that are not valid JSON: a byte order mark, non-breaking spaces between values, and
    /// the comma after an object that was copied from an array.
    private func cleaned(_ line: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var line = line
        if line.starts(with: [0xEF, 0xBB, 0xBF]) { line = UnsafeRawBufferPointer(rebasing: line.dropFirst(3)) }
        if line.last == UInt8(ascii: ","), line.dropLast().last == UInt8(ascii: "}") {
            line = UnsafeRawBufferPointer(rebasing: line.dropLast())
        }
        guard let base = line.baseAddress, memchr(base, 0xC2, line.count) != nil else { return line }
        // This reader owns the bytes, so it may modify them.
        let bytes = UnsafeMutableRawBufferPointer(mutating: line)
        var (isInString, isEscaped) = (false, false)
        for at in bytes.indices {
            if isEscaped {
                isEscaped = false
            } else if bytes[at] == UInt8(ascii: "\"") {
                isInString.toggle()
            } else if bytes[at] == UInt8(ascii: "\\") {
                isEscaped = isInString
            } else if !isInString, bytes[at] == 0xC2, at + 1 < bytes.count, bytes[at + 1] == 0xA0 {
                (bytes[at], bytes[at + 1]) = (0x20, 0x20)
            }
        }
        return line
    }

    /// Throws if the first line shows that the file is not NDJSON. The user then gets one error instead of one per
    /// line.
    private func checkFormat(_ first: UnsafeRawBufferPointer) throws(TextFailure) {
        if allowsArrays, first.first == UInt8(ascii: "["), first.last == UInt8(ascii: "]") { return }
        if first.starts(with: "RFMDSNAP".utf8) {
            throw TextFailure(
                text:
                    "'\(path)' is a state file, not an event file. Pass it as --state FILE to a command that reads state"
            )
        }
        guard let other = WrongFileFormat(first) else { return }
        throw TextFailure(text: other.advice(path, command: command, config: config))
    }

    private func readMore() throws(TextFailure) {
        if bytes.count - unread.upperBound < LineReader.chunkBytes { makeRoom() }
        let free = UnsafeMutableRawBufferPointer(rebasing: bytes[unread.upperBound...])
        var count = try read(into: free)
        if !hasStarted {
            hasStarted = true
            // A byte order mark may arrive over several reads.
            while count > 0 && count < 4 {
                let more = try read(into: UnsafeMutableRawBufferPointer(rebasing: free[count...]))
                if more == 0 { break }
                count += more
            }
            utf16 = UTF16Text(UnsafeRawBufferPointer(rebasing: free[..<count]))
        }
        isAtEnd = count == 0
        if let text = utf16?.utf8(of: UnsafeRawBufferPointer(rebasing: free[..<count])) {
            let whole = isAtEnd ? text + (utf16?.finish() ?? []) : text
            free.copyBytes(from: whole)
            count = whole.count
        }
        unread = unread.lowerBound..<unread.upperBound + count
    }

    /// Leaves part of `free` unused, because converting UTF-16 to UTF-8 can make the text 50% longer.
    private func read(into free: UnsafeMutableRawBufferPointer) throws(TextFailure) -> Int {
        try beforeReading?()
        let limit = min(free.count, LineReader.chunkBytes / 2)
        var count = Glibc.read(descriptor, free.baseAddress, limit)
        while count < 0 && errno == EINTR { count = Glibc.read(descriptor, free.baseAddress, limit) }
        if count < 0 {
            throw TextFailure(
                text: "cannot read '\(path)', line \(number + 1): \(String(cString: strerror(errno)))")
        }
        return count
    }

    /// Moves the unread bytes to the front of the buffer, and grows the buffer if a single line fills it.
    private func makeRoom() {
        let rest = bytes[unread]
        let target: UnsafeMutableRawBufferPointer =
            rest.count + LineReader.chunkBytes <= bytes.count
            ? bytes : .allocate(byteCount: 2 * bytes.count, alignment: 16)
        if let to = target.baseAddress, let from = UnsafeMutableRawBufferPointer(rebasing: rest).baseAddress {
            memmove(to, from, rest.count)
        }
        if target.baseAddress != bytes.baseAddress { bytes.deallocate() }
        bytes = target
        unread = 0..<rest.count
    }
}

extension UnsafeRawBufferPointer {
    package var isBlankLine: Bool { allSatisfy { $0 == 0x20 || $0 == 0x09 } }
}
