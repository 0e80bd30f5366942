// Converts short strings from a known legacy encoding with glibc's iconv.
import Glibc

final class CodePage {
    private let converter: iconv_t

    /// Returns nil if iconv does not know the encoding.
    init?(_ iconvName: String) {
        // On failure, iconv_open returns (iconv_t)-1.
        guard let opened = iconv_open("UTF-8", iconvName), Int(bitPattern: opened) != -1 else { return nil }
        converter = opened
    }

    deinit { iconv_close(converter) }

    /// Returns nil if the bytes are not valid in the encoding. A character that is cut off at the end is dropped.
    func decode(_ bytes: [UInt8]) -> String? {
        var input = bytes.map { CChar(bitPattern: $0) }
        var output = [CChar](repeating: 0, count: 4 * bytes.count + 1)
        var (inputLeft, outputLeft) = (input.count, output.count)
        let isValid = input.withUnsafeMutableBufferPointer { input in
            output.withUnsafeMutableBufferPointer { output in
                var (from, to) = (input.baseAddress, output.baseAddress)
                let isValid = iconv(converter, &from, &inputLeft, &to, &outputLeft) != -1 || errno == EINVAL
                // Some encodings hold back the last letter, in case an accent follows.
                _ = iconv(converter, nil, nil, &to, &outputLeft)
                return isValid
            }
        }
        return isValid ? String(decoding: output.dropLast(outputLeft).map(UInt8.init(bitPattern:)), as: UTF8.self) : nil
    }
}
