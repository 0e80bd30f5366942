// A streaming XML parser, based on Expat, that reports start tags, end tags and text.
import CExpat

/// Receives the parser's events. Names have no namespace prefix, so `x:row` is reported as `row`.
protocol XMLHandler: AnyObject {
    func begin(_ name: XMLName, _ attributes: XMLAttributes)
    func end(_ name: XMLName)
    func text(_ bytes: UnsafeRawBufferPointer)
}

struct XMLName {
    fileprivate let start: UnsafePointer<CChar>

    fileprivate init(_ text: UnsafePointer<CChar>) {
        var (start, cursor) = (text, text)
        while cursor.pointee != 0 {
            if cursor.pointee == 0x3A { start = cursor + 1 }
            cursor += 1
        }
        self.start = start
    }

    static func ~= (word: StaticString, name: XMLName) -> Bool { name.start.isSame(as: word) }
    static func == (name: XMLName, word: StaticString) -> Bool { name.start.isSame(as: word) }
}

struct XMLAttributes {
    /// Alternating names and values, terminated by nil.
    fileprivate let list: UnsafeMutablePointer<UnsafePointer<CChar>?>?

    /// The value of the attribute, or nil if there is none with that name.
    subscript(_ name: StaticString) -> UnsafePointer<CChar>? {
        guard let list else { return nil }
        var cursor = 0
        while let found = list[cursor] {
            if XMLName(found) == name { return list[cursor + 1] }
            cursor += 2
        }
        return nil
    }

    func text(_ name: StaticString) -> String? { self[name].map { String(cString: $0) } }
}

extension UnsafePointer<CChar> {
    func isSame(as word: StaticString) -> Bool {
        let count = word.utf8CodeUnitCount
        for cursor in 0..<count where UInt8(bitPattern: self[cursor]) != word.utf8Start[cursor] { return false }
        return self[count] == 0
    }
}

final class XMLReader {
    private let parser: XML_Parser
    /// Expat holds an unretained pointer to this box, so the reader must keep the box alive.
    private let handler: Box

    private final class Box {
        /// The reference is unowned because the handler may own this reader.
        unowned let handler: any XMLHandler
        init(_ handler: any XMLHandler) { self.handler = handler }
    }

    init?(_ handler: any XMLHandler) {
        guard let parser = XML_ParserCreate(nil) else { return nil }
        (self.parser, self.handler) = (parser, Box(handler))
        XML_SetUserData(parser, Unmanaged.passUnretained(self.handler).toOpaque())
        XML_SetElementHandler(
            parser,
            { data, name, attributes in
                if let data, let name { XMLReader.handler(data).begin(XMLName(name), XMLAttributes(list: attributes)) }
            },
            { data, name in if let data, let name { XMLReader.handler(data).end(XMLName(name)) } })
        XML_SetCharacterDataHandler(parser) { data, text, count in
            if let data { XMLReader.handler(data).text(UnsafeRawBufferPointer(start: text, count: Int(count))) }
        }
    }

    deinit { XML_ParserFree(parser) }

    private static func handler(_ data: UnsafeMutableRawPointer) -> any XMLHandler {
        Unmanaged<Box>.fromOpaque(data).takeUnretainedValue().handler
    }

    /// Parses the next chunk. Returns false if the XML is malformed.
    func parse(_ bytes: UnsafeRawBufferPointer, isLast: Bool) -> Bool {
        XML_Parse(parser, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(bytes.count), isLast ? 1 : 0)
            == XML_STATUS_OK
    }

    /// Parses one entry of a workbook from start to end.
    static func read(_ file: any ImportFile, _ handler: any XMLHandler) throws(Refusal) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 16)
        defer { buffer.deallocate() }
        let reader = XMLReader(handler)
        var offset = 0
        while true {
            let count = try file.read(at: offset, into: buffer)
            offset += count
            let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<count])
            guard let reader, reader.parse(bytes, isLast: count == 0) else {
                throw Refusal("'\(file.name)' in the workbook is damaged: open it in a spreadsheet and save it again")
            }
            if count == 0 { return }
        }
    }
}
