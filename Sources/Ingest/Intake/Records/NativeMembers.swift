// Locates the members of a flat native record, so that they can be copied without building a document.
import Codec
import Model

/// It does not validate the JSON, so its results hold only for a record that `RecordDecoder` accepts.
final class NativeMembers {
    /// Each kind of event uses a run of these names.
    private let names: [StaticString] = [
        "anonymous", "type", "event_id", "customer_id", "occurred_at", "order_id", "amount", "currency", "status",
        "updated_at", "returned",
    ]
    /// The members that only the full mapping can read.
    private let mappedNames: [[UInt8]]
    private let firstClickName: Int
    /// Where each of `names` lies with its value. An entry is valid if its bit in `found` is set.
    private var ranges: [Range<Int>]
    /// The bit after those of `names` stands for all undeclared members.
    private var found = 0
    private let copy = ByteBuffer()

    /// White space could otherwise make an event too large for the broker.
    private static let maxBytes = 4_096

    /// Returns nil unless the input reads the native members as the shards do, and takes any other value from a member
    /// of another name.
    init?(_ mapping: SourceMapping, _ rules: [MappingRule]) {
        let native = Mapping.native(topic: mapping.topic)
        guard let direct = mapping.direct, direct.fields == native.fields, direct.kindSource == native.kindSource,
            direct.timeUnit == native.timeUnit, !direct.amountsAreInMinorUnits,
            direct.kinds.allSatisfy({ $0.key == $0.value.name }), mapping.eventPaths.isEmpty,
            mapping.testConditions.isEmpty, !mapping.namesAreLoose, !rules.contains(where: \.addsToOrder)
        else { return nil }
        var mapped: Set<[UInt8]> = []
        for source in rules.flatMap({ $0.also + $0.portrait.sources + $0.portrait.addresses }) {
            guard case .at(let paths, let options) = source, options.words.isEmpty else { return nil }
            for path in paths {
                guard path.root == .item, let name = path.firstName?.text,
                    !names.contains(where: { $0.description == name })
                else { return nil }
                mapped.insert(Array(name.utf8))
            }
        }
        let marks = rules.first { $0.kind == .click }?.anonymous
        guard marks?.isNative != false else { return nil }
        firstClickName = marks == nil ? 1 : 0
        mappedNames = Array(mapped)
        ranges = names.map { _ in 0..<0 }
    }

    /// Returns false if the record has a nested value, an escape, a repeated native member or one of `mappedNames`.
    func locate(in record: UnsafeRawBufferPointer) -> Bool {
        guard record.count <= NativeMembers.maxBytes else { return false }
        found = 0
        var end = 0
        while let start = record.nextQuote(from: end) {
            guard let nameEnd = record.nextQuote(from: start + 1) else { return false }
            end = nameEnd + 1
            while end < record.count, record[end] <= 0x20 || record[end] == UInt8(ascii: ":") { end += 1 }
            guard end < record.count else { return false }
            let first = record[end]
            switch first {
            case UInt8(ascii: "{"), UInt8(ascii: "["): return false
            case UInt8(ascii: "\""):
                guard let close = record.nextQuote(from: end + 1) else { return false }
                end = close + 1
            default:
                while end < record.count, record[end] != UInt8(ascii: ","), record[end] != UInt8(ascii: "}") {
                    end += 1
                }
            }
            let name = UnsafeRawBufferPointer(rebasing: record[start + 1..<nameEnd])
            let index = names.firstIndex {
                $0.utf8CodeUnitCount == name.count
                    && name.hasSameBytes(as: .init(start: $0.utf8Start, count: name.count))
            }
            if let index {
                let isOddFlag = index == 0 && first != UInt8(ascii: "t") && first != UInt8(ascii: "f")
                if isOddFlag || found & 1 << index != 0 { return false }
                ranges[index] = start..<end
            } else if mappedNames.contains(where: { $0.elementsEqual(name) }) {
                return false
            }
            found |= 1 << (index ?? names.count)
        }
        return true
    }

    /// Returns the located record itself, or a copy without the members that this kind does not use. Those may hold
    /// personal data, and a later rules version could give them a meaning.
    func event(_ kind: Mapping.Kind, in record: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let used = kind == .click ? firstClickName..<5 : kind == .order ? 1..<names.count : 1..<8
        if found >> used.upperBound == 0 && found.trailingZeroBitCount >= used.lowerBound { return record }
        copy.removeAll()
        for index in used where found & 1 << index != 0 {
            copy.append(UInt8(ascii: copy.count == 0 ? "{" : ","))
            copy.append(contentsOf: UnsafeRawBufferPointer(rebasing: record[ranges[index]]))
        }
        copy.append(UInt8(ascii: "}"))
        return copy.bytes
    }
}

extension UnsafeRawBufferPointer {
    /// Returns the index of the next quote, or nil if a backslash or the end comes first. It tests eight bytes at once.
    @inline(__always)
    fileprivate func nextQuote(from start: Int) -> Int? {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var index = start
        while index + 8 <= count {
            let word = UInt64(littleEndian: loadUnaligned(fromByteOffset: index, as: UInt64.self))
            let matches = ((word ^ ones &* 0x22) &- ones) | ((word ^ ones &* 0x5C) &- ones)
            let skipped = (matches & ~word & (ones &* 0x80)).trailingZeroBitCount / 8
            if skipped < 8 { return self[index + skipped] == 0x22 ? index + skipped : nil }
            index += 8
        }
        while index < count, self[index] != 0x22, self[index] != 0x5C { index += 1 }
        return index < count && self[index] == 0x22 ? index : nil
    }
}
