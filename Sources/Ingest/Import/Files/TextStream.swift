// A file's text as UTF-8, piece by piece, by glibc's iconv.
import Glibc

final class TextStream {
    private let file: any ImportFile
    let encoding: TextEncoding
    private let converter: iconv_t?
    private let input = UnsafeMutableRawBufferPointer.allocate(byteCount: TextStream.pieceBytes, alignment: 16)
    /// No encoding makes more than four bytes of one.
    private let output: UnsafeMutableRawBufferPointer?
    private var offset = 0
    /// Bytes of a letter that the last piece ended in; they stand at the beginning of `input`.
    private var held = 0

    private static let pieceBytes = 1 << 18

    init(_ file: any ImportFile, _ encoding: TextEncoding) throws(Refusal) {
        self.file = file
        self.encoding = encoding
        guard let name = encoding.converts else {
            (converter, output) = (nil, nil)
            return
        }
        let opened = iconv_open("UTF-8", name)
        // It answers (iconv_t)-1.
        guard let opened, Int(bitPattern: opened) != -1 else {
            (converter, output) = (nil, nil)
            throw Refusal(
                "'\(file.name)' is text in \(name), which this system cannot read: save it as UTF-8")
        }
        converter = opened
        output = .allocate(byteCount: 4 * TextStream.pieceBytes, alignment: 16)
    }

    deinit {
        input.deallocate()
        output?.deallocate()
        if let converter { iconv_close(converter) }
    }

    func rewind() {
        (offset, held) = (encoding.mark, 0)
        if let converter { _ = iconv(converter, nil, nil, nil, nil) }
    }

    /// Valid until the next call; nil at the end.
    func next() throws(Refusal) -> UnsafeRawBufferPointer? {
        while true {
            let room = UnsafeMutableRawBufferPointer(rebasing: input[held...])
            let count = try file.read(at: offset, into: room)
            offset += count
            guard let converter, let output else {
                return count == 0 ? nil : UnsafeRawBufferPointer(rebasing: input[..<count])
            }
            if count == 0 && held == 0 { return nil }
            let made = convert(held + count, converter, output, isLast: count == 0)
            if made > 0 { return UnsafeRawBufferPointer(rebasing: output[..<made]) }
            if count == 0 { return nil }
        }
    }

    /// Bytes that mean nothing become U+FFFD. How many bytes were made.
    private func convert(
        _ count: Int, _ converter: iconv_t, _ output: UnsafeMutableRawBufferPointer, isLast: Bool
    ) -> Int {
        var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
        var left = count
        var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
        var room = output.count
        // (size_t)-1 is an Int here.
        while left > 0, iconv(converter, &from, &left, &to, &room) == -1 {
            // A letter that is not whole yet.
            if errno == EINVAL && !isLast { break }
            guard errno == EILSEQ || errno == EINVAL, room >= 3 else { break }
            for byte in [0xEF, 0xBF, 0xBD] as [UInt8] {
                to?.pointee = CChar(bitPattern: byte)
                to = to.map { $0 + 1 }
            }
            room -= 3
            from = from.map { $0 + 1 }
            left -= 1
        }
        if left > 0, let from, let start = input.baseAddress { memmove(start, from, left) }
        held = isLast ? 0 : left
        return output.count - room
    }
}
