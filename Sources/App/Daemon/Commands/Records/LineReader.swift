// The lines of a file, one after the other, each of bounded length: what cannot be read is told, and never taken for the end.
import Glibc
import Model

final class LineReader {
    private let descriptor: Int32
    private let path: String
    private let command: String
    /// A line that is an array is a record.
    private let mayBeArrays: Bool
    private var bytes: UnsafeMutableRawBufferPointer
    /// What was read and not yet given out.
    private var held = 0..<0
    private var isAtEnd = false
    /// Bytes were read; a line that is not empty was given out.
    private var (hasBegun, hasText) = (false, false)
    /// Of a file in UTF-16.
    private var utf16: UTF16Text?
    /// Of the line that was given out last; from 1.
    private(set) var number = 0

    private static let chunk = 1 << 18

    /// `-` is standard input. `command` reads such files: it stands in advice.
    init(_ path: String, mayBeArrays: Bool, command: String) throws(FileFailure) {
        (self.path, self.mayBeArrays, self.command) = (path, mayBeArrays, command)
        descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw FileFailure(message: "cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        bytes = .allocate(byteCount: 2 * LineReader.chunk, alignment: 16)
    }

    deinit {
        bytes.deallocate()
        if descriptor > STDIN_FILENO { close(descriptor) }
    }

    /// The next line without its end, valid until the next call; nil at the end of the file.
    func next() throws(FileFailure) -> UnsafeRawBufferPointer? {
        var searched = 0
        while true {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[held])
            if let (length, taken) = end(of: rest, from: searched) {
                return try give(rest, length: length, taken: taken)
            }
            // Behind a carriage return a line feed may follow.
            searched = rest.last == 0x0D ? rest.count - 1 : rest.count
            if isAtEnd { return rest.isEmpty ? nil : try give(rest, length: rest.count, taken: rest.count) }
            if searched > Limits.replayLineBytes {
                throw FileFailure(
                    message: "'\(path)', line \(number + 1), is longer than \(Limits.replayLineBytes) bytes: "
                        + "a file for replay is NDJSON, one event a line")
            }
            try readMore()
        }
    }

    /// Where the line ends, and the next one begins: at a line feed, a carriage return, or both. nil if that is not read yet.
    private func end(of rest: UnsafeRawBufferPointer, from: Int) -> (length: Int, taken: Int)? {
        guard let base = rest.baseAddress else { return nil }
        func first(_ byte: Int32, before end: Int) -> Int? {
            memchr(base + from, byte, end - from).map { UnsafeRawPointer($0) - base }
        }
        let feed = first(0x0A, before: rest.count)
        guard let mark = first(0x0D, before: feed ?? rest.count) else { return feed.map { ($0, $0 + 1) } }
        if mark + 1 == feed { return (mark, mark + 2) }
        return mark + 1 == rest.count && !isAtEnd ? nil : (mark, mark + 1)
    }

    private func give(
        _ rest: UnsafeRawBufferPointer, length: Int, taken: Int
    ) throws(FileFailure) -> UnsafeRawBufferPointer {
        held = held.lowerBound + taken..<held.upperBound
        number += 1
        var line = UnsafeRawBufferPointer(rebasing: rest[..<length])
        line = plain(line)
        if !hasText && !line.isEmpty {
            hasText = true
            try check(line)
        }
        return line
    }

    /// Without what editors put there and JSON does not know: a mark before the text, non-breaking spaces between values, and the comma behind
    /// an object that was copied out of a list.
    private func plain(_ line: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var line = line
        if line.starts(with: [0xEF, 0xBB, 0xBF]) { line = UnsafeRawBufferPointer(rebasing: line.dropFirst(3)) }
        if line.last == UInt8(ascii: ","), line.dropLast().last == UInt8(ascii: "}") {
            line = UnsafeRawBufferPointer(rebasing: line.dropLast())
        }
        guard let base = line.baseAddress, memchr(base, 0xC2, line.count) != nil else { return line }
        // The bytes are this reader's own.
        let bytes = UnsafeMutableRawBufferPointer(mutating: line)
        var (isInText, isEscaped) = (false, false)
        for at in bytes.indices {
            if isEscaped {
                isEscaped = false
            } else if bytes[at] == UInt8(ascii: "\"") {
                isInText.toggle()
            } else if bytes[at] == UInt8(ascii: "\\") {
                isEscaped = isInText
            } else if !isInText, bytes[at] == 0xC2, at + 1 < bytes.count, bytes[at + 1] == 0xA0 {
                (bytes[at], bytes[at + 1]) = (0x20, 0x20)
            }
        }
        return line
    }

    /// What is no such text at all is told once, and not line by line.
    private func check(_ first: UnsafeRawBufferPointer) throws(FileFailure) {
        if mayBeArrays, first.first == UInt8(ascii: "["), first.last == UInt8(ascii: "]") { return }
        guard let other = OtherFile(first) else { return }
        let remedy = path == "-" ? other.remedy : other.remedy.replacing("FILE", with: ShellText.word(path))
        throw FileFailure(
            message:
                "'\(path)' is \(other.what), where NDJSON is read, one event a line: \(remedy) | \(command) -")
    }

    private func readMore() throws(FileFailure) {
        if bytes.count - held.upperBound < LineReader.chunk { makeRoom() }
        let free = UnsafeMutableRawBufferPointer(rebasing: bytes[held.upperBound...])
        var count = try read(into: free)
        if !hasBegun {
            hasBegun = true
            // The mark may come in pieces.
            while count > 0 && count < 4 {
                let more = try read(into: UnsafeMutableRawBufferPointer(rebasing: free[count...]))
                if more == 0 { break }
                count += more
            }
            utf16 = UTF16Text(UnsafeRawBufferPointer(rebasing: free[..<count]))
        }
        isAtEnd = count == 0
        if let text = utf16?.utf8(of: UnsafeRawBufferPointer(rebasing: free[..<count])) {
            let whole = isAtEnd ? text + (utf16?.end() ?? []) : text
            free.copyBytes(from: whole)
            count = whole.count
        }
        held = held.lowerBound..<held.upperBound + count
    }

    /// Not as much as there is room for: UTF-8 may be longer than UTF-16, by half.
    private func read(into free: UnsafeMutableRawBufferPointer) throws(FileFailure) -> Int {
        let most = min(free.count, LineReader.chunk / 2)
        var count = Glibc.read(descriptor, free.baseAddress, most)
        while count < 0 && errno == EINTR { count = Glibc.read(descriptor, free.baseAddress, most) }
        if count < 0 {
            throw FileFailure(message: "cannot read '\(path)', line \(number + 1): \(String(cString: strerror(errno)))")
        }
        return count
    }

    /// Moves what is held to the front, of a larger buffer if one line fills this one.
    private func makeRoom() {
        let rest = bytes[held]
        let target: UnsafeMutableRawBufferPointer =
            rest.count + LineReader.chunk <= bytes.count ? bytes : .allocate(byteCount: 2 * bytes.count, alignment: 16)
        if let to = target.baseAddress, let from = UnsafeMutableRawBufferPointer(rebasing: rest).baseAddress {
            memmove(to, from, rest.count)
        }
        if target.baseAddress != bytes.baseAddress { bytes.deallocate() }
        bytes = target
        held = 0..<rest.count
    }
}
