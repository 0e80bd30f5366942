// Detects a file's text encoding from its byte order mark, by validating it as UTF-8, or with uchardet.
import CUchardet

struct TextEncoding: Equatable {
    /// The encoding's name in iconv, or nil if the file is already valid UTF-8 and needs no conversion.
    var converts: String?
    /// The name shown to the user.
    var name: String
    /// The length of the byte order mark, in bytes.
    var mark = 0

    /// Fragments of common column names in Polish, Czech, Slovak, Hungarian, Romanian, Croatian and Slovene.
    fileprivate static let centralEuropean = [
        "objedn", "zakazn", "zam wie", "zamowie", "nabywc", "kwota", "nazwisk", "imi ", "jm no", "jmeno", "p ijmen",
        "celkem", "stka", "rendel",
        "v s rl", "sszeg", "comand", "narud", "kupac", "iznos", "plac", "klient;", "klient,", "klient\t", "datum objed",
        "naro il", "kupec",
    ]

    static let utf8 = TextEncoding(converts: nil, name: "UTF-8")

    private static let marks: [(bytes: [UInt8], encoding: TextEncoding)] = [
        ([0xEF, 0xBB, 0xBF], TextEncoding(converts: "UTF-8", name: "UTF-8", mark: 3)),
        ([0xFF, 0xFE, 0, 0], TextEncoding(converts: "UTF-32LE", name: "UTF-32", mark: 4)),
        ([0xFF, 0xFE], TextEncoding(converts: "UTF-16LE", name: "UTF-16", mark: 2)),
        ([0xFE, 0xFF], TextEncoding(converts: "UTF-16BE", name: "UTF-16", mark: 2)),
        ([0x84, 0x31, 0x95, 0x33], TextEncoding(converts: "GB18030", name: "GB18030", mark: 4)),
    ]

    /// Detects the encoding. This scans the whole file, because the only non-ASCII character may be on the last line.
    static func find(_ file: any ImportFile) throws(Refusal) -> TextEncoding {
        let beginning = try file.beginning(4_096)
        let mark = marks.first { beginning.starts(with: $0.bytes) }?.encoding
        if let mark, mark.name != "UTF-8" { return mark }
        if let wide = withoutMark(beginning) { return wide }
        var scan = Scan()
        try scan.run(file)
        if scan.invalid == 0 { return TextEncoding(converts: nil, name: "UTF-8", mark: mark?.mark ?? 0) }
        // A few invalid bytes mean that a program truncated a string inside a character. The file is still UTF-8.
        if mark != nil || scan.valid > 10 * scan.invalid {
            return TextEncoding(converts: "UTF-8", name: "UTF-8", mark: mark?.mark ?? 0)
        }
        return scan.guess()
    }

    /// Detects UTF-16 without a byte order mark. In ASCII text, every second byte is then zero.
    private static func withoutMark(_ bytes: [UInt8]) -> TextEncoding? {
        let pairs = bytes.count / 2
        guard pairs > 8 else { return nil }
        var zeros = (even: 0, odd: 0)
        for pair in 0..<pairs {
            zeros.even += bytes[2 * pair] == 0 ? 1 : 0
            zeros.odd += bytes[2 * pair + 1] == 0 ? 1 : 0
        }
        if zeros.odd * 10 > pairs * 3 && zeros.even == 0 { return TextEncoding(converts: "UTF-16LE", name: "UTF-16") }
        if zeros.even * 10 > pairs * 3 && zeros.odd == 0 { return TextEncoding(converts: "UTF-16BE", name: "UTF-16") }
        return nil
    }

    /// Counts valid multi-byte UTF-8 characters and invalid bytes, and keeps a sample of the text around them.
    private struct Scan {
        var valid = 0
        var invalid = 0
        /// The chunks of the file that contain non-ASCII bytes.
        private var sample: [UInt8] = []
        /// The number of continuation bytes that the current character still needs.
        private var wanted = 0
        private static let sampleBytes = 1 << 20

        mutating func run(_ file: any ImportFile) throws(Refusal) {
            let room = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 18, alignment: 16)
            defer { room.deallocate() }
            var offset = 0
            while true {
                let count = try file.read(at: offset, into: room)
                if count == 0 { break }
                offset += count
                take(UnsafeRawBufferPointer(rebasing: room[..<count]))
            }
            if wanted > 0 { invalid += 1 }
        }

        private mutating func take(_ bytes: UnsafeRawBufferPointer) {
            var at = 0
            var isPlain = wanted == 0
            while at < bytes.count {
                if wanted == 0 {
                    while at + 8 <= bytes.count,
                        bytes.loadUnaligned(fromByteOffset: at, as: UInt64.self) & 0x8080_8080_8080_8080 == 0
                    { at += 8 }
                    if at == bytes.count { break }
                }
                let byte = bytes[at]
                at += 1
                if wanted > 0 {
                    if byte & 0xC0 == 0x80 {
                        wanted -= 1
                        if wanted == 0 { valid += 1 }
                        continue
                    }
                    (wanted, invalid) = (0, invalid + 1)
                }
                if byte < 0x80 { continue }
                isPlain = false
                switch byte {
                case 0xC2...0xDF: wanted = 1
                case 0xE0...0xEF: wanted = 2
                case 0xF0...0xF4: wanted = 3
                default: invalid += 1
                }
            }
            if !isPlain { sample += bytes.prefix(max(0, Scan.sampleBytes - sample.count)) }
        }

        /// Whether all non-ASCII bytes are Western European characters in Windows-1252. With only a few such bytes,
        /// uchardet's guess is unreliable.
        private var isWestern: Bool {
            // The ranges cover €, quotes, dashes, the non-breaking space, £, §, °, ª, º, ä ö ü ß, and the accented
            // letters of French, Spanish, Italian and Portuguese. Some of these bytes are also Central European
            // letters, so check the language of the column names first.
            let names = String(decoding: sample.prefix(2_000).map { $0 < 0x80 ? $0 | 0x20 : 0x20 }, as: UTF8.self)
            if TextEncoding.centralEuropean.contains(where: names.contains) { return false }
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
            // Prefer the Windows code pages. They contain the ISO ones, and have the euro sign and quotes where those
            // have control characters.
            let known = [
                "": "WINDOWS-1252", "ASCII": "WINDOWS-1252", "ISO-8859-1": "WINDOWS-1252",
                "ISO-8859-15": sample.contains { (0x80...0x9F).contains($0) } ? "WINDOWS-1252" : "ISO-8859-15",
                "ISO-8859-9": "WINDOWS-1254", "GB2312": "GB18030", "SHIFT_JIS": "CP932", "EUC-KR": "CP949",
                "UHC": "CP949", "BIG5": "BIG5-HKSCS", "UTF-8": "WINDOWS-1252",
            ]
            let isJapanese = found == "SHIFT_JIS" && isOfPairs
            let name = isJapanese ? "CP932" : ofOldMachines ?? (isWestern ? "WINDOWS-1252" : known[found] ?? found)
            return TextEncoding(converts: name, name: name)
        }

        /// Whether most double-byte characters follow another one, as in Shift JIS. Accented letters in DOS and Mac
        /// encodings use the same bytes, but appear alone between ASCII letters.
        private var isOfPairs: Bool {
            var (pairs, runs, at) = (0, 0, 0)
            var wasPair = false
            while at + 1 < sample.count {
                let lead = sample[at]
                let isPair = (0x81...0x9F).contains(lead) || (0xE0...0xFC).contains(lead)
                if isPair {
                    guard sample[at + 1] >= 0x40, sample[at + 1] != 0x7F else { return false }
                    pairs += 1
                    if wasPair { runs += 1 }
                }
                wasPair = isPair
                at += isPair ? 2 : 1
            }
            return runs * 2 > pairs
        }

        /// The DOS or classic Mac encoding, if the sample looks like one. Both have letters where Windows-1252 has
        /// symbols, and symbols do not occur inside words.
        private var ofOldMachines: String? {
            var (dos, mac, windows) = (0, 0, 0)
            for place in sample.indices.dropFirst().dropLast() where sample[place] >= 0x80 {
                let isWithin = isLetter(sample[place - 1]) && isLetter(sample[place + 1])
                switch sample[place] {
                // ü é ä ö
                case 0x81, 0x82, 0x84, 0x94: dos += isWithin ? 1 : 0
                // ä é ö ü
                case 0x8A, 0x8E, 0x9A, 0x9F: mac += isWithin ? 1 : 0
                case 0xC0...0xFF: windows += isWithin ? 1 : 0
                default: break
                }
            }
            return max(dos, mac) <= windows ? nil : dos >= mac ? "CP850" : "MACINTOSH"
        }

        private func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte | 0x20) }
    }
}
