// Converts records of the profiles topic to rows in the text format of PostgreSQL's COPY.
import Intake
import Model
import Worker

final class CopyRows {
    let buffer = ByteBuffer()
    private let names: [[UInt8]]
    private var values: [Node?]
    private let document = Document()

    /// PostgreSQL truncates longer identifiers.
    static let nameBytes = 63

    /// `columns` begins with the customer id. Each row ends with the partition, offset, timestamp and a tombstone flag.
    init(columns: [String]) { (names, values) = (columns.map { Array($0.utf8) }, columns.map { _ in nil }) }

    /// Returns false if the value is no JSON object, or PostgreSQL cannot store the key. A repaired key could be another
    /// customer's. Throws if the record has a ladder without a column.
    func append(_ record: RawRecord, partition: Int32) throws(TableFeed.Discontinuity) -> Bool {
        guard let key = record.key, key.count <= Limits.customerIDBytes, !key.contains(0),
            String(validating: key, as: UTF8.self) != nil
        else { return false }
        if let value = record.value {
            guard let root = document.read(value), root.isObject else { return false }
            try assign(root)
        }
        append(key)
        for index in 1..<values.count {
            buffer.append(contentsOf: "\t")
            if let value = values[index].take() { append(value) } else { buffer.append(contentsOf: "\\N") }
        }
        for number in [Int64(partition), record.offset, record.timestamp ?? 0] {
            buffer.append(contentsOf: "\t")
            buffer.appendDecimal(number)
        }
        buffer.append(contentsOf: record.value == nil ? "\tt\n" : "\tf\n")
        return true
    }

    private func assign(_ profile: Node) throws(TableFeed.Discontinuity) {
        var next = 0
        for member in profile.children where !member.isNull {
            let key = UnsafeRawBufferPointer(rebasing: member.key.prefix(CopyRows.nameBytes))
            func matches(_ index: Int) -> Bool { names[index].withUnsafeBytes { $0.hasSameBytes(as: key) } }
            // Members usually come in the order of the columns.
            if let index = (next..<names.count).first(where: matches) ?? (0..<next).first(where: matches) {
                (values[index], next) = (member, index + 1)
            } else if member.isString && member.memberName.wholeMatch(of: /[A-Za-z0-9_-]+/) != nil {
                throw TableFeed.Discontinuity(reason: "there is a new ladder", newLadders: [member.memberName])
            }
        }
    }

    private func append(_ value: Node) {
        guard value.isArray else { return append(value.bytes) }
        buffer.append(contentsOf: "{")
        for (index, element) in value.children.enumerated() {
            buffer.append(contentsOf: index == 0 ? "\"" : ",\"")
            append(element.bytes, isElement: true)
            buffer.append(contentsOf: "\"")
        }
        buffer.append(contentsOf: "}")
    }

    private func append(_ text: UnsafeRawBufferPointer, isElement: Bool = false) {
        if text.allSatisfy({ $0 > 0x22 && $0 != 0x5C }) { return buffer.append(contentsOf: text) }
        for byte in text {
            switch byte {
            case 0: buffer.append(text: "\u{FFFD}")
            case 0x09, 0x0A, 0x0D, 0x22, 0x5C:
                // An array's own escape for a quote or a backslash must survive that of COPY.
                buffer.append(contentsOf: isElement && byte > 0x20 ? "\\\\\\x" : "\\x")
                buffer.appendHexadecimal(byte)
            default: buffer.append(byte)
            }
        }
    }
}
