// Writes a customer's portrait (their attributes, tags and preferences) to a snapshot and restores it
// (docs/development/formats/snapshot.md). In memory, a portrait is a sorted list of items, which refer to strings by
// numeric codes. A snapshot holds the strings themselves, so that its bytes do not depend on the codes.
import Model
import Rules

extension Engine {
    /// Returns the rules that the field indexes in a customer's items refer to. These are the previous rules if the
    /// customer has not been re-evaluated since the rules changed.
    func storedRules(of row: UnsafeMutablePointer<CustomerRow>) -> Ruleset {
        row.pointee.version == UInt8(truncatingIfNeeded: versionNumber) ? rules : sweep?.oldRules ?? rules
    }

    func appendPortrait(_ ordinal: Int, to buffer: ByteBuffer) {
        let schema = storedRules(of: table.row(ordinal)).schema
        for item in portraits.items(ordinal) {
            let code = item.textCode(schema)
            buffer.append(item.kind.rawValue)
            buffer.append(item.field)
            buffer.append(item.kind == .attribute && code != nil ? 0 : item.value)
            if item.kind.hasTime { buffer.append(item.time) }
            guard let code else { continue }
            buffer.append(UInt8(portraits.texts[code].count))
            buffer.append(contentsOf: portraits.texts[code])
        }
    }

    /// Restores a customer's portrait items. The row must be restored first. Throws unless an engine could have written
    /// the items.
    func restorePortrait(_ bytes: UnsafeRawBufferPointer, of ordinal: Int) throws(ByteReader.CorruptDataError) {
        let rules = storedRules(of: table.row(ordinal))
        var reader = ByteReader(bytes)
        var orderValues = 0
        while reader.remaining > 0 {
            let corruptData = ByteReader.CorruptDataError(offset: reader.offset)
            guard let kind = PortraitItem.Kind(rawValue: try reader.read()) else { throw corruptData }
            let (field, value) = (Int(try reader.read(UInt8.self)), try reader.read(Int64.self))
            let time = kind.hasTime ? try reader.read(Int64.self) : 0
            var item = PortraitItem(kind, field: field, value: value, time: time)
            let earlier = portraits.items(ordinal)
            if kind == .orderValue { orderValues += 1 }
            // Items must be strictly ascending, except that the dimension values of one order may compare equal.
            let isInOrder = earlier.last.map { kind == .orderValue ? !item.precedes($0) : $0.precedes(item) } ?? true
            guard Engine.isValidTime(time), Engine.isValid(item, rules), isInOrder,
                orderValues <= Limits.valuesPerCustomer
            else { throw corruptData }
            if item.textCode(rules.schema) != nil {
                let text = try reader.readBytes(Int(try reader.read(UInt8.self)))
                guard !text.isEmpty else { throw corruptData }
                let isShared = kind == .orderValue || rules.schema.attributes[field].type == .text
                let code = portraits.texts.retain(text, isShared: isShared)
                if kind == .orderValue { item.code = code } else { item.value = Int64(code) }
            }
            portraits.insert(item, at: earlier.count, of: ordinal)
        }
    }

    static func isValid(_ item: PortraitItem, _ rules: Ruleset) -> Bool {
        let (field, value) = (Int(item.field), item.value)
        switch item.kind {
        case .onlyProfiles: return field == 0 && (value == 0 || value == Engine.onlyOptOut)
        case .anonymous: return field == 0 && value == 0
        case .statement: return rules.consentFields.contains(field) && ConsentStatement(item) != nil
        case .withheld: return rules.consentFields.contains(field) && value == 0
        case .tags: return field == 0 && value > 0 && value >> rules.tags.count == 0
        case .clicks: return field < rules.schema.actions.count && value > 0 && value < 1 << 40
        case .orderValue: return field < rules.schema.dimensions.count
        case .attribute:
            guard field < rules.schema.attributes.count else { return false }
            if value == PortraitItem.cleared { return rules.schema.attributes[field].type != .consent }
            switch rules.schema.attributes[field].type {
            case .text, .contact: return value == 0
            case .date: return PortraitValue.isDate(value)
            case .number: return PortraitValue.numbers.contains(value)
            case .flag: return value == 0 || value == 1
            case .consent: return [.refused, .granted, .implied].contains(item.consent)
            }
        }
    }
}

extension PortraitItem.Kind {
    fileprivate var hasTime: Bool { self == .attribute || self == .clicks || self == .statement }
}
