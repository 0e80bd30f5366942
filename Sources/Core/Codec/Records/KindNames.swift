// Maps the kind name in a record to an event kind, such as a purchase, a refund or a click.
import Model

/// A lookup table in raw memory, which avoids reference counting. The owner must call `deallocate`.
struct KindNames {
    private struct Name {
        var text: UnsafeRawBufferPointer
        var kind: Mapping.Kind
    }

    private let names: UnsafeMutableBufferPointer<Name>
    private let ignoresCase: Bool
    private let matchesTypeSuffix: Bool

    init(_ mapping: Mapping) {
        let names = mapping.kinds.map { Name(text: RecordDecoder.copy($0.key), kind: $0.value) }
        self.names = UnsafeMutableBufferPointer(start: RecordDecoder.allocateCopy(names), count: names.count)
        (ignoresCase, matchesTypeSuffix) = (mapping.kindsIgnoreCase, mapping.readsCloudEventHeaders)
    }

    func deallocate() {
        for name in names { name.text.deallocate() }
        names.deallocate()
    }

    func find(_ text: UnsafeRawBufferPointer) -> Mapping.Kind? {
        for index in names.indices where names[index].text.hasSameBytes(as: text) { return names[index].kind }
        let text = ignoresCase ? KindNames.trimmed(text) : text
        if matchesTypeSuffix { return find(atEndOf: text) ?? find(atEndOf: withoutVersionSuffix(text)) }
        return ignoresCase ? names.first { matches($0, text) }?.kind : nil
    }

    private func matches(_ name: Name, _ text: UnsafeRawBufferPointer) -> Bool {
        guard ignoresCase else { return name.text.hasSameBytes(as: text) }
        return name.text.count == text.count && name.text.elementsEqual(text) { $0 == KindNames.lowercased($1) }
    }

    static func lowercased(_ byte: UInt8) -> UInt8 { byte >= 0x41 && byte <= 0x5A ? byte | 0x20 : byte }

    static func trimmed(_ text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let isBlank: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0x09 }
        var rest = text.drop(while: isBlank)
        while let last = rest.last, isBlank(last) { rest = rest.dropLast() }
        return UnsafeRawBufferPointer(rebasing: rest)
    }

    // MARK: CloudEvents

    /// Matches a kind name at the end of a dotted type, so that `com.shop.purchase` is a purchase. If several names
    /// match, the longest wins.
    private func find(atEndOf type: UnsafeRawBufferPointer) -> Mapping.Kind? {
        var (kind, length) = (nil as Mapping.Kind?, -1)
        for index in names.indices where names[index].text.count > length {
            let prefixLength = type.count - names[index].text.count
            // The name `erase` must match the whole type, because a type such as `com.shop.wishlist.erase` does not ask
            // to erase the customer.
            if prefixLength > 0 && names[index].kind == .erase && names[index].text.elementsEqual("erase".utf8) {
                continue
            }
            guard prefixLength == 0 || prefixLength > 0 && type[prefixLength - 1] == 0x2E,
                matches(names[index], UnsafeRawBufferPointer(rebasing: type[prefixLength...]))
            else { continue }
            (kind, length) = (names[index].kind, names[index].text.count)
        }
        return kind
    }

    /// Removes a trailing schema revision from a type, so that `com.shop.purchase.v2` is a purchase too.
    private func withoutVersionSuffix(_ type: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard let dot = type.lastIndex(of: 0x2E) else { return type }
        let last = type[(dot + 1)...]
        let startsWithV = last.first == 0x76 || ignoresCase && last.first == 0x56
        let isRevision = last.count > 1 && startsWithV && last.dropFirst().allSatisfy { 0x30...0x39 ~= $0 }
        return isRevision ? UnsafeRawBufferPointer(rebasing: type[..<dot]) : type
    }
}
