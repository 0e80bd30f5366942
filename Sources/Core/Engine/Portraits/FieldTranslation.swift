// Migrates portraits (each customer's attributes, tags and preferences) to another version of the rules. A portrait's
// items refer to attributes, dimensions, actions and tags by index. A version may add, remove or reorder those, so the
// old and new indexes are matched by name.
import Model
import Rules

struct FieldTranslation {
    /// Each array maps an old index to the new one, or to nil if the field was removed or its type changed.
    private let attributes: [Int?]
    private let dimensions: [Int?]
    private let actions: [Int?]
    let tags: [Int?]

    /// Returns nil if every index stays the same.
    init?(from old: Ruleset, to new: Ruleset) {
        attributes = old.schema.attributes.map(new.schema.attributes.firstIndex)
        dimensions = old.schema.dimensions.map(new.schema.dimensions.firstIndex)
        actions = old.schema.actions.map(new.schema.actions.firstIndex)
        tags = old.tags.map { tag in new.tags.firstIndex { $0.source.name == tag.source.name } }
        if [attributes, dimensions, actions, tags].allSatisfy({ $0.elementsEqual($0.indices) { $0 == $1 } }) {
            return nil
        }
    }

    /// Returns the item with its new index, or nil if the item no longer applies.
    func translated(_ item: PortraitItem) -> PortraitItem? {
        var item = item
        let field: Int?
        switch item.kind {
        case .onlyProfiles, .anonymous: field = 0
        case .attribute, .statement, .withheld: field = attributes[Int(item.field)]
        case .clicks: field = actions[Int(item.field)]
        case .orderValue: field = dimensions[Int(item.field)]
        case .tags:
            let old = item.value
            item.value = tags.indices.filter { old >> $0 & 1 == 1 }.compactMap { tags[$0] }.reduce(0) { $0 | 1 << $1 }
            field = item.value == 0 ? nil : 0
        }
        guard let field else { return nil }
        item.field = UInt8(field)
        return item
    }

    func translated(_ items: UnsafeBufferPointer<PortraitItem>) -> [PortraitItem] {
        items.compactMap(translated).sorted { $0.precedes($1) }
    }
}

extension Engine {
    /// Translates a customer's items to the current version, and deletes the items whose fields are no longer declared.
    /// Returns the old indexes of the customer's tags that were removed.
    func translatePortrait(_ ordinal: Int, _ translation: FieldTranslation, from old: Ruleset) -> [Int] {
        let items = portraits.items(ordinal)
        let tags = items.index(of: .tags).map { items[$0].value } ?? 0
        for item in items where translation.translated(item) == nil {
            if let code = item.textCode(old.schema) { portraits.texts.release(code) }
        }
        let kept = translation.translated(items)
        for (index, item) in kept.enumerated() { portraits.replace(at: index, with: item, of: ordinal) }
        portraits.remove(kept.count..<items.count, of: ordinal)
        return translation.tags.indices.filter { tags >> $0 & 1 == 1 && translation.tags[$0] == nil }
    }
}
