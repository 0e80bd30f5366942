// Writes a customer's attributes, consents, contacts and tags as JSON object members or table cells. Contacts are
// attributes that hold personal data, such as a name. All contacts in API responses come from this file. The stored
// attributes, tags and preferences of one customer are called their portrait.
import Model
import Rules

extension Ruleset {
    /// Whether the configuration declares an attribute, an order dimension, a click action or a tag.
    package var declaresPortraits: Bool { !schema.isEmpty || !tags.isEmpty }
}

package struct PortraitFields {
    /// The members that a customer's row can have.
    package enum Member: String, CaseIterable {
        case displayName = "display_name"
        case contacts, attributes, consents, tags
    }

    private let schema: PortraitSchema
    private let tagNames: [String]
    /// The attributes that the user may see.
    private let visible: [Int]
    /// The visible contacts, ordered by how well they work as a display name.
    private let contacts: [Int]
    /// The visible contacts that are names. The last name precedes the first, as in a Chinese name.
    private let names: [Int]
    private let firstAndLastName: (first: Int, last: Int)?
    /// The members that the configuration uses. A row has a key for each ladder (segmentation), so a member is omitted
    /// if a ladder has the same name.
    let members: [Member]

    package init(_ rules: Ruleset, showsContacts: Bool) {
        let schema = rules.schema
        let visible = schema.attributes.indices.filter { showsContacts || schema.attributes[$0].type != .contact }
        let contacts = visible.filter { schema.attributes[$0].type == .contact }
        func rank(_ field: Int) -> Int {
            let name = schema.attributes[field].name
            return name == "name" ? 0 : name.hasSuffix("name") ? 1 : name.hasSuffix("mail") ? 2 : 3
        }
        func contact(_ name: String) -> Int? { contacts.first { schema.attributes[$0].name == name } }
        (self.schema, self.visible, tagNames) = (schema, visible, rules.tags.map(\.source.name))
        self.contacts = contacts.sorted { (rank($0), $0) < (rank($1), $1) }
        let fullName = ["last_name", "first_name"].compactMap(contact)
        names = fullName + contacts.filter { rank($0) <= 1 && !fullName.contains($0) }
        firstAndLastName = contact("first_name").flatMap { first in contact("last_name").map { (first, $0) } }
        members = Member.allCases.filter { member in
            let isDeclared =
                switch member {
                case .displayName, .contacts: !contacts.isEmpty
                case .attributes: schema.attributes.contains { $0.type != .contact && $0.type != .consent }
                case .consents: schema.attributes.contains { $0.type == .consent }
                case .tags: !rules.tags.isEmpty
                }
            return isDeclared && !rules.hasLadder(named: member.rawValue)
        }
    }

    package var hasContacts: Bool { !contacts.isEmpty }

    /// Returns the `name` contact, falling back to the first and last name, and then to any other contact.
    package func displayName(_ portrait: Portrait) -> String? {
        guard let best = contacts.first(where: { portrait.attribute($0) != nil }) else { return nil }
        guard schema.attributes[best].name != "name", let fields = firstAndLastName,
            let first = text(fields.first, portrait), let last = text(fields.last, portrait)
        else { return text(best, portrait) }
        // A Chinese or Japanese name begins with the family name, and has no space.
        return last.unicodeScalars.allSatisfy(\.properties.isIdeographic) ? last + first : "\(first) \(last)"
    }

    /// Returns the display name only if it is a name. Some shops fill a missing name with an email address or a phone
    /// number themselves, so the text is checked too.
    package func properName(_ portrait: Portrait) -> String? {
        let hasName = contacts.contains {
            schema.attributes[$0].name.hasSuffix("name") && portrait.attribute($0) != nil
        }
        guard hasName, let name = displayName(portrait) else { return nil }
        return name.contains(where: \.isLetter) && !name.utf8.contains(UInt8(ascii: "@")) ? name : nil
    }

    func tags(_ portrait: Portrait) -> [String] {
        let tags = portrait.tags
        return tagNames.indices.filter { tags >> $0 & 1 == 1 }.map { tagNames[$0] }
    }

    /// Returns an attribute as text, or nil if it has no value.
    func text(_ field: Int, _ portrait: Portrait) -> String? {
        guard let value = portrait.attribute(field) else { return nil }
        switch schema.attributes[field].type {
        case .text, .contact: return String(decoding: portrait.text(withCode: UInt32(value)), as: UTF8.self)
        case .date: return PortraitValue.text(ofDate: value)
        case .number: return JSONWriter.decimal(Int128(value), digits: 6)
        case .flag, .consent: return value != 0 ? "true" : "false"
        }
    }

    /// Returns the visible attributes that have a value.
    func knownAttributes(_ portrait: Portrait) -> [(name: String, value: String)] {
        visible.compactMap { field in text(field, portrait).map { (schema.attributes[field].name, $0) } }
    }

    /// Returns true if the search matches all names taken together, or one other visible contact. If all contacts were
    /// taken together, "Store 1" would find every store with a 1 in its phone number.
    func hasContact(matching matcher: SearchMatcher, _ portrait: Portrait) -> Bool {
        for field in names {
            if let name = portrait.text(field) { matcher.add(name) }
        }
        if matcher.takeMatch() { return true }
        return contacts.contains { field in
            guard !names.contains(field), let contact = portrait.text(field) else { return false }
            return matcher.matches(contact)
        }
    }

    // MARK: JSON

    package func write(_ members: [Member], of portrait: Portrait, to json: JSONWriter) {
        for member in members {
            let key = member.rawValue
            switch member {
            case .displayName: json.string(key, displayName(portrait))
            case .contacts: json.object(key) { write([.contact], portrait, to: json) }
            case .attributes: json.object(key) { write([.text, .date, .number, .flag], portrait, to: json) }
            case .consents: json.object(key) { write([.consent], portrait, to: json) }
            case .tags: json.strings(key, tags(portrait))
            }
        }
    }

    private func write(_ types: [PortraitSchema.AttributeType], _ portrait: Portrait, to json: JSONWriter) {
        for field in visible where types.contains(schema.attributes[field].type) {
            let (attribute, value) = (schema.attributes[field], text(field, portrait))
            switch attribute.type {
            case .text, .contact, .date: json.string(attribute.name, value)
            case .number, .flag, .consent: json.raw(attribute.name, (value ?? "null").utf8)
            }
        }
    }

    // MARK: Tables

    /// Returns the column names. Terminal output omits the attributes for lack of space. In a file, an attribute's
    /// column is named `customer.NAME`, as in a rule, so it cannot clash with a ladder name.
    func columns(isForFile: Bool) -> [String] {
        let name = members.contains(.displayName) ? [Member.displayName.rawValue] : []
        return (isForFile ? visible.map { "customer.\(schema.attributes[$0].name)" } : name)
            + (members.contains(.tags) ? [Member.tags.rawValue] : [])
    }

    func cells(_ portrait: Portrait, isForFile: Bool) -> [CellWriter.Cell] {
        var cells = isForFile ? visible.map { cell($0, portrait) } : []
        if !isForFile && members.contains(.displayName) { cells.append(.text(displayName(portrait) ?? "")) }
        if members.contains(.tags) { cells.append(.text(tags(portrait).joined(separator: " "))) }
        return cells
    }

    /// The contacts and the consents, which are all that a mail tool needs.
    var mailColumns: [(field: Int, name: String)] {
        visible.filter { [.contact, .consent].contains(schema.attributes[$0].type) }
            .map { ($0, schema.attributes[$0].name) }
    }

    func cell(_ field: Int, _ portrait: Portrait) -> CellWriter.Cell {
        let value = text(field, portrait) ?? ""
        return schema.attributes[field].type.isText ? .text(value) : .formatted(value)
    }
}
