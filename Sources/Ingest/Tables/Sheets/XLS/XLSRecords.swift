// Reads the records of an .xls workbook of Excel 5 or later, and the numbers and strings in them ([MS-XLS]).

struct XLSRecords {
    enum Kind: Int {
        case begin = 0x809
        case end = 0x0A
        case continuation = 0x3C
        case password = 0x2F
        case codePage = 0x42
        case dateSystem = 0x22
        case format = 0x41E
        case style = 0xE0
        case sheetName = 0x85
        case sharedStrings = 0xFC
        case dimensions = 0x200
        case mergedCells = 0xE5
        case number = 0x203
        case shortNumber = 0x27E
        case shortNumbers = 0xBD
        case flagOrError = 0x205
        case text = 0x204
        case richText = 0xD6
        case sharedText = 0xFD
        case formula = 0x06
        case formulaText = 0x207
        /// Some programs mix in the records of older versions.
        case formula3 = 0x206
        case formula4 = 0x406
        case integer2 = 0x02
        case number2 = 0x03
        case text2 = 0x04
        case other = -1
    }

    private let stream: [UInt8]
    let fileName: String
    /// Whether strings are in UTF-16, as they are since Excel 97. Older ones are in `codePage`.
    var isUnicode = false
    var codePage = CodePage("UTF-8")
    /// The offset of the current record in the stream.
    private(set) var start = 0
    private var position = 0
    private var end = 0

    init(_ stream: [UInt8], fileName: String) { (self.stream, self.fileName) = (stream, fileName) }

    var damaged: Refusal { XLSRecords.damaged(fileName) }

    static func damaged(_ fileName: String) -> Refusal {
        Refusal(
            FileProblem(.damaged, fileName),
            "\(fileName) is damaged, or was not downloaded completely: export it again, or \(FileFormat.saveAsXLSX)")
    }

    /// The kind of the next record, or nil at the end of the stream.
    var nextKind: Kind? { end + 4 <= stream.count ? Kind(rawValue: stream.number(at: end, 2)) ?? .other : nil }
    /// The number of bytes that are left in the current record.
    var remaining: Int { end - position }

    mutating func next() throws(Refusal) -> Kind {
        guard let kind = nextKind else { throw damaged }
        (start, position, end) = (end, end + 4, end + 4 + stream.number(at: end + 2, 2))
        guard end <= stream.count else { throw damaged }
        return kind
    }

    /// Reads bytes, also from the records that continue the current one.
    @discardableResult
    mutating func bytes(_ count: Int) throws(Refusal) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            if remaining == 0, try next() != .continuation { throw damaged }
            let length = min(remaining, count - bytes.count)
            bytes += stream[position..<position + length]
            position += length
        }
        return bytes
    }

    mutating func number(_ width: Int) throws(Refusal) -> Int { try bytes(width).number(at: 0, width) }

    /// Reads a string that starts with its length, which has `lengthWidth` bytes.
    mutating func text(lengthWidth: Int = 2) throws(Refusal) -> String {
        let length = try number(lengthWidth)
        guard isUnicode else {
            if let text = codePage?.decode(try bytes(length)) { return text }
            throw Refusal(
                FileProblem(.format, fileName),
                "\(fileName) does not state the encoding of its text correctly: \(FileFormat.saveAsXLSX)")
        }
        if length == 0, remaining == 0 { return "" }
        let flags = try number(1)
        let fontBytes = flags & 8 == 0 ? 0 : 4 * (try number(2))
        let phoneticBytes = flags & 4 == 0 ? 0 : try number(4)
        var (units, width) = ([UInt16](), 1 + flags & 1)
        while units.count < length {
            // Each continuation says anew whether a character has one byte or two.
            if remaining == 0 { width = 1 + (try number(1)) & 1 }
            guard remaining == 0 || remaining >= width else { throw damaged }
            let part = try bytes(width * min(remaining / width, length - units.count))
            units += stride(from: 0, to: part.count, by: width).map { UInt16(part.number(at: $0, width)) }
        }
        try bytes(fontBytes + phoneticBytes)
        return String(decoding: units, as: UTF16.self)
    }
}
