// Detects a file's text encoding from its byte order mark, by validating it as UTF-8, or with uchardet.
import CUchardet

package struct TextEncoding: Equatable {
    /// The encoding's name in iconv, or nil if the file is already valid UTF-8 and needs no conversion.
    var iconvName: String?
    /// The name shown to the user.
    package var name: String
    /// The length of the byte order mark, in bytes.
    var bomLength = 0

    /// Fragments of common column names in Polish, Czech, Slovak, Hungarian, Romanian, Croatian and Slovene.
    ///
    /// They are matched before the encoding is known, so a space in a fragment stands for a non-ASCII byte. For
    /// example, `zam wie` matches the start of "zamówienie".
    fileprivate static let centralEuropeanHeaderFragments = [
        "objedn", "zakazn", "zam wie", "zamowie", "nabywc", "kwota", "nazwisk", "imi ", "jm no", "jmeno", "p ijmen",
        "celkem", "stka", "rendel",
        "v s rl", "sszeg", "comand", "narud", "kupac", "iznos", "plac", "klient;", "klient,", "klient\t", "datum objed",
        "naro il", "kupec",
    ]

    private static let byteOrderMarks: [(bytes: [UInt8], encoding: TextEncoding)] = [
        ([0xEF, 0xBB, 0xBF], TextEncoding(iconvName: "UTF-8", name: "UTF-8", bomLength: 3)),
        ([0xFF, 0xFE, 0, 0], TextEncoding(iconvName: "UTF-32LE", name: "UTF-32", bomLength: 4)),
        ([0xFF, 0xFE], TextEncoding(iconvName: "UTF-16LE", name: "UTF-16", bomLength: 2)),
        ([0xFE, 0xFF], TextEncoding(iconvName: "UTF-16BE", name: "UTF-16", bomLength: 2)),
        ([0x84, 0x31, 0x95, 0x33], TextEncoding(iconvName: "GB18030", name: "GB18030", bomLength: 4)),
    ]

    /// Detects the encoding. This scans the whole file, because the only non-ASCII character may be on the last line.
    package static func detect(_ file: any ImportFile) throws(Refusal) -> TextEncoding {
        let firstBytes = try file.firstBytes(4_096)
        let bomEncoding = byteOrderMarks.first { firstBytes.starts(with: $0.bytes) }?.encoding
        if let bomEncoding, bomEncoding.name != "UTF-8" { return bomEncoding }
        if let utf16 = utf16WithoutBOM(firstBytes) { return utf16 }
        var scan = Scan()
        try scan.run(file)
        if scan.invalidBytes == 0 {
            return TextEncoding(iconvName: nil, name: "UTF-8", bomLength: bomEncoding?.bomLength ?? 0)
        }
        // A few invalid bytes mean that a program truncated a string in the middle of a character. The file is still
        // UTF-8.
        if bomEncoding != nil || scan.validCharacters > 10 * scan.invalidBytes {
            return TextEncoding(iconvName: "UTF-8", name: "UTF-8", bomLength: bomEncoding?.bomLength ?? 0)
        }
        return scan.guess()
    }

    /// Detects UTF-16 without a byte order mark. When ASCII text is encoded as UTF-16, every other byte is zero.
    private static func utf16WithoutBOM(_ bytes: [UInt8]) -> TextEncoding? {
        let pairs = bytes.count / 2
        guard pairs > 8 else { return nil }
        var zeros = (even: 0, odd: 0)
        for pair in 0..<pairs {
            zeros.even += bytes[2 * pair] == 0 ? 1 : 0
            zeros.odd += bytes[2 * pair + 1] == 0 ? 1 : 0
        }
        if zeros.odd * 10 > pairs * 3 && zeros.even == 0 { return TextEncoding(iconvName: "UTF-16LE", name: "UTF-16") }
        if zeros.even * 10 > pairs * 3 && zeros.odd == 0 { return TextEncoding(iconvName: "UTF-16BE", name: "UTF-16") }
        return nil
    }

    /// Counts valid multi-byte UTF-8 characters and invalid bytes, and keeps a sample of the text around them.
    private struct Scan {
        var validCharacters = 0
        var invalidBytes = 0
        /// The chunks of the file that contain non-ASCII bytes.
        private var sample: [UInt8] = []
        /// The number of continuation bytes that the current character still needs.
        private var pendingBytes = 0
        private static let sampleBytes = 1 << 20

        mutating func run(_ file: any ImportFile) throws(Refusal) {
            try file.forEachChunk { consume($0) }
            if pendingBytes > 0 { invalidBytes += 1 }
        }

        private mutating func consume(_ bytes: UnsafeRawBufferPointer) {
            var cursor = 0
            var isASCII = pendingBytes == 0
            while cursor < bytes.count {
                if pendingBytes == 0 {
                    while cursor + 8 <= bytes.count,
                        bytes.loadUnaligned(fromByteOffset: cursor, as: UInt64.self) & 0x8080_8080_8080_8080 == 0
                    { cursor += 8 }
                    if cursor == bytes.count { break }
                }
                let byte = bytes[cursor]
                cursor += 1
                if pendingBytes > 0 {
                    if byte & 0xC0 == 0x80 {
                        pendingBytes -= 1
                        if pendingBytes == 0 { validCharacters += 1 }
                        continue
                    }
                    (pendingBytes, invalidBytes) = (0, invalidBytes + 1)
                }
                if byte < 0x80 { continue }
                isASCII = false
                switch byte {
                case 0xC2...0xDF: pendingBytes = 1
                case 0xE0...0xEF: pendingBytes = 2
                case 0xF0...0xF4: pendingBytes = 3
                default: invalidBytes += 1
                }
            }
            if !isASCII { sample += bytes.prefix(max(0, Scan.sampleBytes - sample.count)) }
        }

        /// Whether all non-ASCII bytes are Western European characters in Windows-1252. With only a few such bytes,
        /// uchardet's guess is unreliable.
        private var isWestern: Bool {
            // The ranges cover €, quotes, dashes, the non-breaking space, £, §, °, ª, º, ä ö ü ß, and the accented
            // letters of French, Spanish, Italian and Portuguese. Some of these bytes are also Central European
            // letters, so check the language of the column names first.
            let asciiHeader = String(decoding: sample.prefix(2_000).map { $0 < 0x80 ? $0 | 0x20 : 0x20 }, as: UTF8.self)
            if TextEncoding.centralEuropeanHeaderFragments.contains(where: asciiHeader.contains) { return false }
            let western: [ClosedRange<UInt8>] = [
                0x80...0x80, 0x85...0x85, 0x91...0x97, 0xA0...0xA0, 0xA3...0xA3, 0xA7...0xA7, 0xAA...0xAB, 0xB0...0xB0,
                0xBA...0xBA,
                0xBB...0xBB,
                0xC0...0xC2, 0xC4...0xC4, 0xC7...0xCE, 0xD1...0xD4, 0xD6...0xD6, 0xD9...0xDA,
                0xDC...0xDC,
                0xDF...0xE2, 0xE4...0xE4, 0xE7...0xEF, 0xF1...0xF4, 0xF6...0xF6, 0xF9...0xFC,
            ]
            return sample.allSatisfy { byte in byte < 0x80 || western.contains { $0.contains(byte) } }
        }

        func guess() -> TextEncoding {
            let detector = uchardet_new()
            defer { uchardet_delete(detector) }
            _ = sample.withUnsafeBytes { bytes in
                uchardet_handle_data(
                    detector, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), bytes.count)
            }
            uchardet_data_end(detector)
            let found = String(cString: uchardet_get_charset(detector))
            // Prefer the Windows code pages. They match the ISO code pages, but replace control characters with the
            // euro sign and quotation marks.
            let replacements = [
                "": "WINDOWS-1252", "ASCII": "WINDOWS-1252", "ISO-8859-1": "WINDOWS-1252",
                "ISO-8859-15": sample.contains { (0x80...0x9F).contains($0) } ? "WINDOWS-1252" : "ISO-8859-15",
                "ISO-8859-9": "WINDOWS-1254", "GB2312": "GB18030", "SHIFT_JIS": "CP932", "EUC-KR": "CP949",
                "UHC": "CP949", "BIG5": "BIG5-HKSCS", "UTF-8": "WINDOWS-1252",
            ]
            let isJapanese = found == "SHIFT_JIS" && hasDoubleByteRuns
            let name =
                isJapanese ? "CP932" : legacyEncoding ?? (isWestern ? "WINDOWS-1252" : replacements[found] ?? found)
            return TextEncoding(iconvName: name, name: name)
        }

        /// Whether most double-byte characters occur in runs, as in Shift JIS. Accented letters in DOS and Mac
        /// encodings use the same bytes, but appear alone between ASCII letters.
        private var hasDoubleByteRuns: Bool {
            var (pairs, runs, index) = (0, 0, 0)
            var wasPair = false
            while index + 1 < sample.count {
                let lead = sample[index]
                let isPair = (0x81...0x9F).contains(lead) || (0xE0...0xFC).contains(lead)
                if isPair {
                    guard sample[index + 1] >= 0x40, sample[index + 1] != 0x7F else { return false }
                    pairs += 1
                    if wasPair { runs += 1 }
                }
                wasPair = isPair
                index += isPair ? 2 : 1
            }
            return runs * 2 > pairs
        }

        /// The DOS or classic Mac encoding, if the sample looks like one. Both encodings have letters where
        /// Windows-1252 has symbols, and symbols do not occur inside words.
        private var legacyEncoding: String? {
            var (dos, mac, windows) = (0, 0, 0)
            for index in sample.indices.dropFirst().dropLast() where sample[index] >= 0x80 {
                let isInsideWord = isLetter(sample[index - 1]) && isLetter(sample[index + 1])
                switch sample[index] {
                // ü é ä ö
                case 0x81, 0x82, 0x84, 0x94: dos += isInsideWord ? 1 : 0
                // ä é ö ü
                case 0x8A, 0x8E, 0x9A, 0x9F: mac += isInsideWord ? 1 : 0
                case 0xC0...0xFF: windows += isInsideWord ? 1 : 0
                default: break
                }
            }
            return max(dos, mac) <= windows ? nil : dos >= mac ? "CP850" : "MACINTOSH"
        }

        private func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte | 0x20) }
    }
}
