// Updates a customer's portrait from an event. A portrait is a sorted list of items that holds the customer's
// attributes (such as their region), the dimensions of their orders (such as the category), and their daily click
// counts for each action (such as `cart`). docs/rules/portraits.md states which value wins when events disagree.
import Model
import Rules

extension Engine {
    /// Applies an event's portrait data, after the rest of the event has been applied with this `outcome`. Returns true
    /// if the portrait may have changed.
    @inline(never)
    func applyPortrait(
        _ input: EngineInput, _ outcome: Outcome, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>,
        at now: Int64
    ) -> Bool {
        portraits.prefetchItems(ordinal)
        var hasChanged = input.kind != .pendingOrder && setAttributes(input, ordinal)
        let isOrder = input.kind == .purchase || input.kind == .order
        var order: UInt64?
        // `dimension` is the dimension being read, `storesValues` says whether its values are stored for the order, and
        // `count` is the number of values read so far.
        var (dimension, storesValues, count) = (-1, false, 0)
        for value in PortraitUpdate(input.portrait) {
            switch value.kind {
            case .dimension:
                guard isOrder, value.field < rules.schema.dimensions.count else { continue }
                if dimension < 0 { order = find(.order, orderKey(input), row)?.pointee.key }
                let isFirst = value.field != dimension
                dimension = value.field
                guard let order else { continue }
                if isFirst { storesValues = beginDimension(dimension, of: order, input, outcome, ordinal) }
                guard storesValues else { continue }
                count = isFirst ? 1 : count + 1
                // This limit bounds the work for one event. Repeated values count towards it too, because each value
                // has to be compared with the order's other values.
                if count > 2 * Limits.valuesPerOrder {
                    droppedPortraitValues += 1
                } else {
                    addValue(value.bytes, dimension: dimension, to: order, ordinal)
                }
                hasChanged = true
            case .text, .integer, .cleared, .campaign, .arm, .anonymousCall, .namedAddress: continue
            case .action:
                guard input.kind == .click, outcome != .duplicate, value.field < rules.schema.actions.count else {
                    continue
                }
                countClicks(1, action: value.field, at: min(input.occurredAt, now), ordinal, now: now)
                hasChanged = true
            }
        }
        return hasChanged
    }

    /// Returns true if the memory budget has room for one more item with a new string of this length. Otherwise the
    /// value is counted as dropped. The result does not depend on whether the string is already stored.
    private func hasRoomForItem(textLength: Int = 0) -> Bool {
        let needed = StateSize.portrait(items: 1) + StateSize.text(length: textLength, isShared: true)
        if let budget = limits.bytes, size + needed > budget {
            droppedPortraitValues += 1
            return false
        }
        return true
    }

    // MARK: Attributes

    /// Returns true if an attribute has changed.
    private func setAttributes(_ input: EngineInput, _ ordinal: Int) -> Bool {
        let update = PortraitUpdate(input.portrait)
        let call = update.anonymousCall
        var (hasChanged, givesContact) = (false, false)
        // The consents before the event. They are read only if it can change them.
        var before: EffectConsents?
        for value in update where value.kind == .text || value.kind == .integer || value.kind == .cleared {
            guard value.field < rules.schema.attributes.count else { continue }
            let type = rules.schema.attributes[value.field].type
            guard value.kind == .cleared || type.isText == (value.kind == .text) else { continue }
            if let call, !accepts(value, from: call, address: update.address(in: rules.addressField), ordinal) {
                continue
            }
            if before == nil && (type == .consent || value.field == rules.addressField) {
                before = consents(of: ordinal)
            }
            if type != .consent {
                if type == .contact && value.kind == .text { givesContact = true }
                if setAttribute(value, type, input, ordinal) { hasChanged = true }
            } else if let kind = value.consent {
                // Many systems send null for unknown values, and that must not erase a refusal.
                for said in statements(kind, in: input) where setConsent(said, field: value.field, ordinal) {
                    hasChanged = true
                }
            }
        }
        if call == .own || call == nil && givesContact { setMark(.anonymous, to: call == .own, ordinal) }
        guard let before else { return hasChanged }
        settleGrants(ordinal)
        if consents(of: ordinal) == before { return hasChanged }
        profileMarks?.insert(ordinal)
        return true
    }

    private func setAttribute(
        _ update: PortraitUpdate.Value, _ type: PortraitSchema.AttributeType, _ input: EngineInput, _ ordinal: Int
    ) -> Bool {
        // The intake does not record the addresses in anonymous clicks, so a refusal could not find their user.
        if type == .contact && input.isAnonymous && input.kind == .click { return false }
        var new = PortraitItem(.attribute, field: update.field, time: input.occurredAt)
        new.value = update.kind == .integer ? update.integer : PortraitItem.cleared
        let items = portraits.items(ordinal)
        let index = items.lowerBound(new)
        let old = index < items.count && !new.precedes(items[index]) ? items[index] : nil
        if let old, new.time < old.time { return false }
        var oldCode = type.isText && old?.value != PortraitItem.cleared ? old.map { UInt32($0.value) } : nil
        if update.kind == .text, let code = oldCode, portraits.texts[code].hasSameBytes(as: update.bytes) {
            (new.value, oldCode) = (Int64(code), nil)
        } else if update.kind == .text {
            let fitsInPlace = type == .contact && update.bytes.count <= oldCode.map { portraits.texts[$0].count } ?? 0
            if fitsInPlace || hasRoomForItem(textLength: update.bytes.count) {
                new.value = Int64(portraits.texts.retain(update.bytes, isShared: type == .text))
            } else if old == nil {
                return false
            }
            // If there was no room for the new string, `new` is still marked as cleared, so the outdated value is
            // removed.
        } else if old == nil && !hasRoomForItem() {
            return false
        }
        if let oldCode { portraits.texts.release(oldCode) }
        if old == nil {
            portraits.insert(new, at: index, of: ordinal)
        } else {
            portraits.replace(at: index, with: new, of: ordinal)
        }
        return old?.value != new.value
    }

    // MARK: Dimensions

    /// Removes the values that the event replaces. Returns false if the order keeps its existing values and the event's
    /// values must be ignored.
    private func beginDimension(
        _ dimension: Int, of order: UInt64, _ input: EngineInput, _ outcome: Outcome, _ ordinal: Int
    ) -> Bool {
        if input.kind == .purchase && input.addsToOrder { return true }
        if outcome == .duplicate {
            return portraits.items(ordinal).values(ofOrder: order, dimension: dimension).isEmpty
        }
        removeValues(of: order, dimension: dimension, ordinal)
        return true
    }

    func removeValues(of order: UInt64, dimension: Int, _ ordinal: Int) {
        let existing = portraits.items(ordinal).values(ofOrder: order, dimension: dimension)
        for item in portraits.items(ordinal)[existing] { portraits.texts.release(item.code) }
        portraits.remove(existing, of: ordinal)
    }

    func addValue(_ text: UnsafeRawBufferPointer, dimension: Int, to order: UInt64, _ ordinal: Int) {
        let items = portraits.items(ordinal)
        let existing = items.values(ofOrder: order, dimension: dimension)
        for item in items[existing] where portraits.texts[item.code].hasSameBytes(as: text) { return }
        let isFull =
            items.count >= Limits.valuesPerCustomer
            && items.count - items.firstOrderValue >= Limits.valuesPerCustomer
        if isFull || existing.count >= Limits.valuesPerOrder {
            droppedPortraitValues += 1
            return
        }
        guard hasRoomForItem(textLength: text.count) else { return }
        var item = PortraitItem(.orderValue, field: dimension, value: Int64(bitPattern: order))
        item.code = portraits.texts.retain(text, isShared: true)
        portraits.insert(item, at: existing.upperBound, of: ordinal)
    }

    /// Removes the values of the orders that are no longer retained.
    @inline(never)
    func pruneOrderValues(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        let items = portraits.items(ordinal)
        var kept = items.firstOrderValue
        if kept == items.count { return }
        let orders = Set(store.entries(of: row).lazy.filter { $0.kind == .order }.map(\.key))
        for item in items[kept...] {
            if orders.contains(UInt64(bitPattern: item.value)) {
                portraits.replace(at: kept, with: item, of: ordinal)
                kept += 1
            } else {
                portraits.texts.release(item.code)
            }
        }
        portraits.remove(kept..<items.count, of: ordinal)
    }

    // MARK: Actions

    func countClicks(_ count: Int64, action: Int, at time: Int64, _ ordinal: Int, now: Int64) {
        let zone = rules.constants.zone
        let (items, clickDay) = (portraits.items(ordinal), zone.day(of: time))
        let days = items.clicks(ofAction: action)
        var click = PortraitItem(.clicks, field: action, value: count, time: time)
        let next = items.lowerBound(click)
        // If there is an item for the same day, it is next to the insertion point. After a time zone change, both
        // neighbours may be on that day. Updating the later one keeps their times distinct.
        for index in (next - 1..<next + 1).clamped(to: days).reversed()
        where zone.day(of: items[index].time) == clickDay {
            click = PortraitItem(
                .clicks, field: action, value: min(items[index].value + count, 1 << 40 - 1),
                time: max(time, items[index].time))
            return portraits.replace(at: index, with: click, of: ordinal)
        }
        guard hasRoomForItem() else { return }
        portraits.insert(click, at: next, of: ordinal)
        // Drop the counts of expired days. One extra day is kept, because the date can move backwards. The latest item
        // always stays, because the `since` rule function needs it.
        let lastExpiredDay = day(at: now).day - Limits.actionDays - 1
        let expired = portraits.items(ordinal)[days].prefix { zone.day(of: $0.time) <= lastExpiredDay }
        portraits.remove(expired.indices, of: ordinal)
    }

    // MARK: Profile events, which do not count as customer activity

    /// Returns true if the customer is known only from profile events, which carry attributes or campaign feedback. The
    /// row is checked first, because reading the portrait would cost most events a cache miss.
    @inline(__always)
    func hasOnlyProfiles(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        row.pointee.contents.isDisjoint(with: [.orders, .activity])
            && portraits.items(ordinal).first?.kind == .onlyProfiles
    }

    /// Updates the customer's event times for a profile event, or for the customer's first non-profile event after only
    /// profile events.
    @inline(never)
    func updateProfileTimes(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, followsOnlyProfiles: Bool
    ) {
        if input.kind == .profile {
            row.pointee.firstSeen = min(row.pointee.firstSeen, input.occurredAt)
            if followsOnlyProfiles { row.pointee.lastEvent = row.pointee.firstSeen }
        } else {
            portraits.remove(0..<1, of: ordinal)
            row.pointee.lastEvent = input.occurredAt
        }
    }

    // MARK: Reading

    /// Creates the view through which rules read portraits, with orders supplied by this engine. It must not outlive
    /// the engine or `zone`.
    func makePortrait(zone: ZoneCalendar) -> Portrait {
        Portrait(zone: zone) { [unowned self] ordinal, orders in
            store.forEach(of: table.row(ordinal)) { entry in
                guard entry.kind == .order, !entry.isFullyRefunded else { return }
                orders.append(.init(key: entry.key, time: entry.time, day: zone.day(of: entry.time), net: entry.net))
            }
        } loadLastPlaced: { [unowned self] ordinal in
            let orders = uncountedOrders(table.row(ordinal), after: lastCountedOrder(ordinal))
            return max(orders.lastPaid, orders.pending ?? .min)
        }
    }

    @inline(never)
    func loadPortrait(_ ordinal: Int, into features: inout Features) {
        portrait?.load(ordinal, items: portraits.items(ordinal), texts: portraits.texts.all, day: features.day)
        features.portrait = portrait.map(Unmanaged.passUnretained)
    }

    @inline(never)
    func consents(of ordinal: Int) -> EffectConsents {
        var consents = EffectConsents()
        let items = portraits.items(ordinal)
        for field in rules.consentFields { consents[field] = items.value(ofAttribute: field).map { $0 != 0 } }
        return consents
    }
}

extension UnsafeBufferPointer<PortraitItem> {
    /// The index of the first order value. Order values sort after all other items.
    var firstOrderValue: Int { lowerBound(PortraitItem(.orderValue, value: .min)) }
}
