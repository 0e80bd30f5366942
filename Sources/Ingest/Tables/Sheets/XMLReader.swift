// A streaming XML parser, based on Expat, that reports start tags, end tags and text.
import CExpat

/// Receives the parser's events. Names have no namespace prefix, so `x:row` is reported as `row`.
package protocol XMLHandler: AnyObject {
    func begin(_ name: XMLName, _ attributes: XMLAttributes)
    func end(_ name: XMLName)
    func text(_ bytes: UnsafeRawBufferPointer)
}

package struct XMLName {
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

package struct XMLAttributes {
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

/// Parses one entry of a workbook, a chunk at a time.
final class XMLReader {
    private let parser = XML_ParserCreate(nil)
    private let file: any ImportFile
    /// The reference is unowned because the handler may own this reader.
    private unowned let handler: any XMLHandler
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 16)
    private var offset = 0

    init(_ file: any ImportFile, _ handler: any XMLHandler) {
        (self.file, self.handler) = (file, handler)
        guard let parser else { return }
        XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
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

    deinit {
        XML_ParserFree(parser)
        buffer.deallocate()
    }

    private static func handler(_ data: UnsafeMutableRawPointer) -> any XMLHandler {
        Unmanaged<XMLReader>.fromOpaque(data).takeUnretainedValue().handler
    }

    /// Parses the next chunk. Returns false at the end of the entry.
    func parseChunk() throws(Refusal) -> Bool {
        let count = try file.read(at: offset, into: buffer)
        offset += count
        let bytes = buffer.baseAddress?.assumingMemoryBound(to: CChar.self)
        guard let parser, XML_Parse(parser, bytes, Int32(count), count == 0 ? 1 : 0) == XML_STATUS_OK else {
            throw Refusal(
                FileProblem(.damaged),
                "'\(file.name)' in the workbook is damaged: open it in a spreadsheet and save it again")
        }
        return count > 0
    }

    static func read(_ file: any ImportFile, _ handler: any XMLHandler) throws(Refusal) {
        let reader = XMLReader(file, handler)
        while try reader.parseChunk() {}
    }
}
