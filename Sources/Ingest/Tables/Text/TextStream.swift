// Streams a file's text as UTF-8 in chunks, converting it with glibc's iconv.
import Glibc

package final class TextStream {
    private let file: any ImportFile
    let encoding: TextEncoding
    private let converter: iconv_t?
    private let input = UnsafeMutableRawBufferPointer.allocate(byteCount: TextStream.chunkBytes, alignment: 16)
    /// The buffer for converted text. No encoding expands one input byte to more than four output bytes.
    private let output: UnsafeMutableRawBufferPointer?
    private var offset = 0
    /// The length of the incomplete character, if any, at the end of the previous chunk. Its bytes have been moved to
    /// the start of `input`.
    private var carriedBytes = 0

    private static let chunkBytes = 1 << 18

    package init(_ file: any ImportFile, _ encoding: TextEncoding) throws(Refusal) {
        self.file = file
        self.encoding = encoding
        guard let name = encoding.iconvName else {
            (converter, output) = (nil, nil)
            return
        }
        let opened = iconv_open("UTF-8", name)
        // On failure, iconv_open returns (iconv_t)-1.
        guard let opened, Int(bitPattern: opened) != -1 else {
            (converter, output) = (nil, nil)
            throw Refusal(
                FileProblem(.format, file.name),
                "'\(file.name)' is encoded as \(name), which this system cannot read: save it as UTF-8")
        }
        converter = opened
        output = .allocate(byteCount: 4 * TextStream.chunkBytes, alignment: 16)
    }

    deinit {
        input.deallocate()
        output?.deallocate()
        if let converter { iconv_close(converter) }
    }

    package func readAll() throws(Refusal) -> [UInt8] {
        rewind()
        var bytes: [UInt8] = []
        while let chunk = try next() { bytes += chunk }
        return bytes
    }

    func rewind() {
        (offset, carriedBytes) = (encoding.bomLength, 0)
        if let converter { _ = iconv(converter, nil, nil, nil, nil) }
    }

    /// Returns the next chunk, or nil at the end. The chunk is valid until the next call.
    func next() throws(Refusal) -> UnsafeRawBufferPointer? {
        while true {
            let buffer = UnsafeMutableRawBufferPointer(rebasing: input[carriedBytes...])
            let count = try file.read(at: offset, into: buffer)
            offset += count
            guard let converter, let output else {
                return count == 0 ? nil : UnsafeRawBufferPointer(rebasing: input[..<count])
            }
            if count == 0 && carriedBytes == 0 { return nil }
            let written = convert(carriedBytes + count, converter, output, isLast: count == 0)
            if written > 0 { return UnsafeRawBufferPointer(rebasing: output[..<written]) }
            if count == 0 { return nil }
        }
    }

    /// Converts `count` input bytes and returns the number of bytes written. Invalid bytes become U+FFFD.
    private func convert(
        _ count: Int, _ converter: iconv_t, _ output: UnsafeMutableRawBufferPointer, isLast: Bool
    ) -> Int {
        var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
        var inputLeft = count
        var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
        var outputLeft = output.count
        // The error value (size_t)-1 is imported as the Int -1.
        while inputLeft > 0, iconv(converter, &from, &inputLeft, &to, &outputLeft) == -1 {
            // The chunk ends with an incomplete character.
            if errno == EINVAL && !isLast { break }
            guard errno == EILSEQ || errno == EINVAL, outputLeft >= 3 else { break }
            for byte in [0xEF, 0xBF, 0xBD] as [UInt8] {
                to?.pointee = CChar(bitPattern: byte)
                to = to.map { $0 + 1 }
            }
            outputLeft -= 3
            from = from.map { $0 + 1 }
            inputLeft -= 1
        }
        if inputLeft > 0, let from, let start = input.baseAddress { memmove(start, from, inputLeft) }
        carriedBytes = isLast ? 0 : inputLeft
        return output.count - outputLeft
    }
}
