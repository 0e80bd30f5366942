// Adds the portrait of a merged id to the surviving customer's portrait. A portrait holds a customer's attributes,
// their click counts, and the dimension values of their orders, such as product categories.
import Model
import Rules

extension Engine {
    /// Adds the items in `moved` to the portrait of the customer at `ordinal`. For each order that both ids share,
    /// `orders` says whose dimension values are kept. `mergedAt` is the time of the merge, in ms.
    func unitePortrait(
        _ moved: [MovedCustomer.NamedItem], _ ordinal: Int, orders: [UInt64: OrderSource], mergedAt: Int64, now: Int64
    ) {
        // In the first edition, only a grant after the merge could lift the refusal of either id.
        let mergedAt = rules.edition == .first ? mergedAt : .min
        redateRefusals(of: ordinal, to: mergedAt)
        let schema = rules.schema
        let fields: [PortraitItem.Kind: [String]] = [
            .attribute: schema.names(of: .attribute), .clicks: schema.actions, .orderValue: schema.dimensions,
            .statement: schema.names(of: .statement), .anonymous: schema.names(of: .anonymous),
        ]
        // The statements come first, while the survivor's consent attributes are still their own.
        let statements = moved.filter { $0.item.kind == .statement }
        defer { settleGrants(ordinal) }
        // The values of one order and dimension are consecutive. `group` identifies the current run of values, and
        // `storesValues` says whether they are copied to the surviving customer.
        var (group, storesValues) = (nil as (order: UInt64, dimension: Int)?, false)
        for named in statements + moved.filter({ $0.item.kind != .statement }) {
            guard let field = fields[named.item.kind]?.firstIndex(of: named.name) else { continue }
            var item = named.item
            item.field = UInt8(field)
            guard Engine.isValid(item, rules), (item.textCode(schema) == nil) == named.text.isEmpty else { continue }
            switch item.kind {
            case .statement: if let said = ConsentStatement(item) { addStatement(said, field: field, ordinal) }
            case .anonymous: setMark(.anonymous, to: true, ordinal)
            case .attribute:
                if rules.consentFields.contains(field), let said = ConsentStatement(item),
                    said.kind == .refused || !statements.contains(where: { $0.name == named.name })
                {
                    addStatementUnlessPlain(said, field: field, ordinal)
                }
                uniteAttribute(item, text: named.text, ordinal, mergedAt: mergedAt)
            case .clicks: countClicks(item.value, action: field, at: min(item.time, now), ordinal, now: now)
            case .orderValue:
                let order = UInt64(bitPattern: item.value)
                if group?.order != order || group?.dimension != field {
                    if orders[order] == .mergedID { removeValues(of: order, dimension: field, ordinal) }
                    let isEmpty = portraits.items(ordinal).values(ofOrder: order, dimension: field).isEmpty
                    (group, storesValues) = ((order, field), isEmpty || orders[order] == .both)
                }
                if storesValues { named.text.withUnsafeBytes { addValue($0, dimension: field, to: order, ordinal) } }
            case .onlyProfiles, .tags, .withheld: continue
            }
        }
    }

    /// Stores an attribute of the merged id if it is newer than the surviving customer's. For a consent,
    /// `replacesConsent` decides instead.
    func uniteAttribute(_ moved: PortraitItem, text: [UInt8], _ ordinal: Int, mergedAt: Int64 = .min) {
        let type = rules.schema.attributes[Int(moved.field)].type
        var item = type == .consent ? Engine.redated(moved, to: mergedAt) : moved
        let items = portraits.items(ordinal)
        let index = items.index(of: .attribute, field: Int(item.field))
        if let own = index.map({ items[$0] }) {
            guard type == .consent ? item.replacesConsent(own) : item.time > own.time else { return }
            if let code = own.textCode(rules.schema) { portraits.texts.release(code) }
        }
        if !text.isEmpty {
            item.value = Int64(text.withUnsafeBytes { portraits.texts.retain($0, isShared: type == .text) })
        }
        guard let index else { return portraits.insert(item, at: items.lowerBound(item), of: ordinal) }
        portraits.replace(at: index, with: item, of: ordinal)
    }

    private func redateRefusals(of ordinal: Int, to time: Int64) {
        let items = portraits.items(ordinal)
        for index in rules.consentFields.compactMap({ items.index(of: .attribute, field: $0) }) {
            portraits.replace(at: index, with: Engine.redated(items[index], to: time), of: ordinal)
        }
    }

    /// Moves a refusal's time forward to the merge time, so that only consent granted after the merge overrides it.
    /// Granted consent is returned unchanged.
    private static func redated(_ item: PortraitItem, to time: Int64) -> PortraitItem {
        guard item.consent == .refused, time > item.time else { return item }
        return PortraitItem(.attribute, field: Int(item.field), time: min(time, Limits.latestTime))
    }
}
