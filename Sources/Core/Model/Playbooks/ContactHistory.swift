// What rfmd must never forget about contacting one person: what they refused, and when they entered playbooks. Consents
// and playbooks are stored by name, so a history stays valid when the rules change.

package struct ContactHistory: Equatable, Sendable {
    /// An explicit statement about one consent.
    package struct Statement: Equatable, Sendable {
        package var consent: String
        package var time: Int64
        package var isRefusal: Bool
        /// The address that a grant belongs to. A refusal has none.
        package var address: AddressDigest

        package init(_ consent: String, at time: Int64, isRefusal: Bool, address: AddressDigest = .absent) {
            (self.consent, self.time, self.isRefusal) = (consent, time, isRefusal)
            self.address = isRefusal ? .absent : address
        }

        /// Of two grants at the same time, one with an address wins, so that no copy can widen a grant.
        fileprivate func replaces(_ old: Statement) -> Bool {
            item(field: 0).replacesConsent(old.item(field: 0))
                && (time != old.time || isRefusal || address >= old.address)
        }

        package var kind: ConsentStatement.Kind { isRefusal ? .refused : .granted }

        /// The statement as a customer's attribute.
        package func item(field: Int) -> PortraitItem {
            PortraitItem(.attribute, field: field, value: kind.rawValue, time: time)
        }
    }

    /// A customer's entry into a playbook. It is also recorded for a customer in the holdout.
    package struct Entry: Equatable, Sendable {
        package var playbook: String
        package var time: Int64

        /// The longest time for which an entry can count towards `again` or the cap.
        package static let lifetime = 400 * CivilTime.millisecondsPerDay

        package init(playbook: String, time: Int64) { (self.playbook, self.time) = (playbook, time) }
    }

    /// The latest refusal of each consent, or the grant that lifted it.
    package var statements: [Statement]
    /// The entries, oldest first.
    package var entries: [Entry]
    /// The time of the person's erasure. Entries up to that time are forgotten, and a grant then only cancels its
    /// refusal.
    package var erasedAt: Int64
    /// The time of a merge into a person who has returned after their erasure. The other id's entries may be older than
    /// that erasure, which did not concern them, so this history keeps them.
    package var mergedAt = Int64.min

    package init(statements: [Statement] = [], entries: [Entry] = [], erasedAt: Int64 = .min) {
        (self.statements, self.entries, self.erasedAt) = (statements, entries, erasedAt)
    }

    package var isEmpty: Bool { statements.isEmpty && entries.isEmpty }

    /// The statements with which a new customer begins.
    package var inForce: [Statement] { statements.filter { $0.isRefusal || $0.time > erasedAt } }

    /// The history without its grants and entries.
    package var refusals: ContactHistory { ContactHistory(statements: statements.filter(\.isRefusal)) }

    /// Adds another history of the same person. Adding it again changes nothing.
    package mutating func add(_ other: ContactHistory) {
        for new in other.statements {
            if let index = statements.firstIndex(where: { $0.consent == new.consent }) {
                if new.replaces(statements[index]) { statements[index] = new }
            } else {
                statements.append(new)
            }
        }
        erasedAt = max(erasedAt, other.erasedAt)
        for index in statements.indices where statements[index].time <= erasedAt { statements[index].address = .absent }
        entries = entries(after: erasedAt)
        for entry in other.entries(after: erasedAt) { entries.addUnlessKnown(entry) }
        mergedAt = max(mergedAt, other.mergedAt)
        if erasedAt == .min || mergedAt <= erasedAt { mergedAt = .min }
        // Each one-off campaign has a new name, so the latest entry of each playbook cannot be kept for ever.
        while entries.count > Limits.cappedEntries, entries[entries.count - 1].time - entries[0].time > Entry.lifetime {
            entries.removeFirst()
        }
    }

    private func entries(after erasure: Int64) -> [Entry] {
        mergedAt > erasure ? entries : entries.filter { $0.time > erasure }
    }

    // MARK: Encoding (docs/development/formats/contacts.md)

    package var encoded: [UInt8] {
        let buffer = ByteBuffer(capacity: 64)
        buffer.append(UInt8(mergedAt == .min ? 1 : 2))
        buffer.append(erasedAt)
        if mergedAt != .min { buffer.append(mergedAt) }
        func append(_ fact: Fact, _ name: String, _ time: Int64) {
            buffer.append(fact.rawValue)
            buffer.appendLengthPrefixed(name)
            buffer.append(time)
        }
        for statement in statements {
            let hasAddress = statement.address != .absent
            let fact: Fact = statement.isRefusal ? .refusal : hasAddress ? .grantWithAddress : .grant
            append(fact, statement.consent, statement.time)
            if fact == .grantWithAddress { buffer.append(statement.address.rawValue) }
        }
        for entry in entries { append(.entry, entry.playbook, entry.time) }
        return buffer.array
    }

    private enum Fact: UInt8 { case refusal, grant, entry, grantWithAddress }

    /// Returns nil unless the bytes are exactly what `encoded` returns.
    package init?(encoded bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let format = try? reader.read(UInt8.self), let erasedAt = try? reader.read(Int64.self) else { return nil }
        self.init(erasedAt: erasedAt)
        if format != 1 {
            guard format == 2, let time = try? reader.read(Int64.self), time != .min else { return nil }
            mergedAt = time
        }
        while reader.remaining > 0 {
            guard let fact = try? Fact(rawValue: reader.read()), let name = try? reader.readString(), !name.isEmpty,
                let time = try? reader.read(Int64.self), (Limits.earliestTime...Limits.latestTime).contains(time)
            else { return nil }
            if fact == .entry {
                guard name.utf8.count <= Limits.campaignNameBytes else { return nil }
                entries.append(Entry(playbook: name, time: time))
            } else {
                guard entries.isEmpty else { return nil }
                var address = AddressDigest.absent
                if fact == .grantWithAddress {
                    guard let digest = try? reader.read(UInt32.self), digest != 0 else { return nil }
                    address = AddressDigest(rawValue: digest)
                }
                statements.append(Statement(name, at: time, isRefusal: fact == .refusal, address: address))
            }
        }
    }
}

extension [ContactHistory.Entry] {
    /// Inserts an entry, and drops the old ones that are no longer needed. The frequency cap needs the
    /// latest `Limits.cappedEntries` entries, and the `again` setting needs the latest entry of each playbook.
    package mutating func add(_ entry: Element, at position: Int) {
        insert(entry, at: position)
        for index in indices.dropLast(Limits.cappedEntries).reversed()
        where self[(index + 1)...].contains(where: { $0.playbook == self[index].playbook }) {
            remove(at: index)
        }
    }

    /// Inserts a new entry by its time.
    package mutating func addUnlessKnown(_ entry: Element) {
        if !contains(entry) { add(entry, at: lastIndex { $0.time <= entry.time }.map { $0 + 1 } ?? 0) }
    }
}

extension PortraitItem {
    /// Returns whether this value of a consent replaces `old`. An explicit value beats an implied one. If both are
    /// explicit or both are implied, the later one wins, and at equal times a refusal wins. The result therefore does
    /// not depend on arrival order.
    package func replacesConsent(_ old: PortraitItem) -> Bool {
        func rank(_ item: PortraitItem) -> (Int, Int64, Int) {
            (item.consent == .implied ? 0 : 1, item.time, item.consent == .refused ? 1 : 0)
        }
        return rank(self) >= rank(old)
    }
}

extension PortraitUpdate {
    /// Returns the explicit statements of an event at `time`. Only a live profile event can make an explicit grant.
    package func statements(_ schema: PortraitSchema, at time: Int64, isLiveProfile: Bool) -> [ContactHistory.Statement]
    {
        compactMap { value in
            guard value.kind == .integer, value.field < schema.attributes.count,
                schema.attributes[value.field].type == .consent,
                value.consent == .refused || isLiveProfile && value.consent == .granted
            else { return nil }
            let isAddressed = value.consent == .granted && schema.addressedConsents.contains(value.field)
            let given = address(in: schema.addressField) ?? namedAddress
            return .init(
                schema.attributes[value.field].name, at: time, isRefusal: value.consent == .refused,
                address: isAddressed ? given ?? .absent : .absent)
        }
    }
}

/// Keeps contact histories outside an engine's state. What `recall` returns is an input of the engine, so a replay must
/// get the same results.
package protocol ContactMemory: AnyObject {
    func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory?
    func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer)
}
