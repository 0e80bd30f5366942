// Looks up the kind of an event by the name that its record uses.
import Model

/// A lookup table in raw memory, which avoids reference counting. The owner must call `deallocate`.
struct KindNames {
    private struct Name {
        var text: UnsafeRawBufferPointer
        var kind: Mapping.Kind
    }

    private let names: UnsafeMutableBufferPointer<Name>
    private let areLoose: Bool
    private let endTypes: Bool

    init(_ mapping: Mapping) {
        let names = mapping.kinds.map { Name(text: RecordDecoder.copy($0.key), kind: $0.value) }
        self.names = UnsafeMutableBufferPointer(start: RecordDecoder.memory(names), count: names.count)
        (areLoose, endTypes) = (mapping.kindsAreLoose, mapping.readsCloudEventHeaders)
    }

    func deallocate() {
        for name in names { name.text.deallocate() }
        names.deallocate()
    }

    func find(_ text: UnsafeRawBufferPointer) -> Mapping.Kind? {
        for place in names.indices where names[place].text.isSame(as: text) { return names[place].kind }
        if areLoose {
            let loose = KindNames.lowercasedAndTrimmed(text)
            return names.first { $0.text.elementsEqual(loose) }?.kind
        }
        return endTypes ? find(atEndOf: text) ?? find(atEndOf: KindNames.withoutRevision(text)) : nil
    }

    static func lowercasedAndTrimmed(_ text: some BidirectionalCollection<UInt8>) -> [UInt8] {
        let isSpace: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0x09 }
        return text.drop(while: isSpace).reversed().drop(while: isSpace).reversed().map {
            $0 >= 0x41 && $0 <= 0x5A ? $0 + 32 : $0
        }
    }

    // MARK: CloudEvents

    /// Matches a kind name at the end of a dotted type, so that `com.shop.purchase` is a purchase. If several names
    /// match, the longest wins.
    private func find(atEndOf type: UnsafeRawBufferPointer) -> Mapping.Kind? {
        var (kind, length) = (nil as Mapping.Kind?, -1)
        for place in names.indices where names[place].text.count > length {
            let rest = type.count - names[place].text.count
            guard rest == 0 || rest > 0 && type[rest - 1] == 0x2E,
                names[place].text.isSame(as: UnsafeRawBufferPointer(rebasing: type[rest...]))
            else { continue }
            (kind, length) = (names[place].kind, names[place].text.count)
        }
        return kind
    }

    /// Removes a trailing schema revision from a type, so that `com.shop.purchase.v2` is a purchase too.
    private static func withoutRevision(_ type: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard let point = type.lastIndex(of: 0x2E) else { return type }
        let last = type[(point + 1)...]
        let isRevision = last.count > 1 && last.first == 0x76 && last.dropFirst().allSatisfy { 0x30...0x39 ~= $0 }
        return isRevision ? UnsafeRawBufferPointer(rebasing: type[..<point]) : type
    }
}
