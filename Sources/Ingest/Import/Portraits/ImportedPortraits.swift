// Stores the portrait (profile) data of an import: customer attributes such as `region`, and order dimensions such as
// `category`. Each distinct string is stored once. A field is an index into a combined list: first the schema's
// attributes, then its dimensions.
import Codec
import Model
import Tables

final class ImportedPortraits {
    /// One value that belongs to an order or a profile.
    struct Value {
        /// An index into the ledger's orders, or into `profiles`.
        var owner: Int32
        var text: Int32
        var field: Int16
    }

    /// A row of a customer export, or a refusal from any table.
    struct Profile {
        /// An index into the ledger's customers.
        var customer: Int32
        var values: Range<Int>
        /// Set for a refusal that has a time of its own, in ms since 1970.
        var time: Int64?
    }

    var schema = PortraitSchema()
    /// The standard attributes and dimensions (`PortraitSchema.usual`) that have values in the files, whether or not
    /// the configuration declares them.
    var found = PortraitSchema()
    /// The columns being read, across all tables.
    var columns: [PortraitColumn] = []
    /// The number of unusable values, by field.
    private(set) var dropped: [Int: Int] = [:]
    var profiles: [Profile] = []
    /// The timestamp for the profiles, in ms since 1970, or nil if there is no indication of when they were exported.
    var profileTime: Int64?
    /// The timestamp for the marketing consents that customers have refused, in ms since 1970. It is the time of the
    /// customer export, or nil if that is unknown.
    var consentRefusalTime: Int64?
    /// The number of customer export rows that have values but lack the kind of id that the orders use.
    var unidentifiedRows = 0
    /// The number of refusals in rows that name nobody.
    var anonymousRefusals = 0
    /// The name of the customer export, if it has no column about a consent.
    var fileWithoutConsents: String?
    var orderRowRefusals: [OrderRowRefusal] = []
    /// The index in `profiles` of each refusal with a time of its own, by customer and field.
    private var datedRefusals: [SIMD2<Int32>: Int] = [:]

    private var texts: [String] = []
    private var textIndexes: [String: Int32] = [:]
    private var profileValues: [Value] = []
    /// The values of all orders. After `finish`, they are sorted by order and field, and the values of order `n` begin
    /// at `starts[n]`.
    private var orderValues: [Value] = []
    private var starts: [Int32] = []
    /// The index in `orderValues` at which an order's valid lines begin. It is set only for orders whose first lines
    /// were cancelled.
    private var firstCountingValue: [Int32: Int] = [:]
    /// The latest value of each field. It is used to avoid storing a value again when every line repeats it.
    private var latestValues: [Value?] = Array(repeating: nil, count: Limits.attributes + Limits.dimensions)

    /// The maximum total size of the values in one event, in bytes. This keeps the event below the record size limit.
    private static let maxBytesPerOrder = 128 << 10

    private func isAttribute(_ field: some BinaryInteger) -> Bool { field < schema.attributes.count }

    private func values(_ row: Row, _ column: PortraitColumn, of owner: Int) -> [Value] {
        let found = column.values(row)
        if found.dropped > 0 { dropped[column.field, default: 0] += found.dropped }
        return found.texts.prefix(isAttribute(column.field) ? 1 : .max).map { value($0, column.field, of: owner) }
    }

    private func value(_ text: String, _ field: Int, of owner: Int) -> Value {
        let index = textIndexes[text] ?? Int32(texts.count)
        if index == texts.count {
            textIndexes[text] = index
            texts.append(text)
        }
        return Value(owner: Int32(owner), text: index, field: Int16(field))
    }

    // MARK: Reading

    func read(_ row: Row, _ columns: [PortraitColumn], into order: Int) {
        for column in columns {
            if isAttribute(column.field) && latestValues[column.field]?.owner == Int32(order) { continue }
            for value in values(row, column, of: order) {
                if let last = latestValues[column.field], last.owner == value.owner, last.text == value.text {
                    continue
                }
                latestValues[column.field] = value
                orderValues.append(value)
            }
        }
    }

    /// Discards the dimensions read from the order's lines so far, because those lines do not count.
    func discardLines(of order: Int) {
        if schema.dimensions.isEmpty { return }
        firstCountingValue[Int32(order)] = orderValues.count
        for field in latestValues.indices where !isAttribute(field) { latestValues[field] = nil }
    }

    /// Returns the row's email address, if that attribute is declared.
    func address(_ row: Row, _ columns: [PortraitColumn]) -> [Value] {
        columns.filter { $0.name == "email" && $0.type == .contact }.flatMap { column in
            column.values(row).texts.map { value($0, column.field, of: -1) }
        }
    }

    /// Adds a profile that refuses a consent. Only a customer's latest refusal is kept.
    func addRefusal(of field: Int, by customer: Int32, at time: Int64, address: [Value] = []) {
        let key = SIMD2(customer, Int32(field))
        if let index = datedRefusals[key] {
            profiles[index].time = max(time, profiles[index].time ?? time)
            return
        }
        datedRefusals[key] = profiles.count
        let start = profileValues.count
        profileValues += [value("false", field, of: profiles.count)] + address
        profiles.append(Profile(customer: customer, values: start..<profileValues.count, time: time))
    }

    /// Adds a profile if the row has any value. `customer` returns nil if the row identifies nobody.
    func readProfile(_ row: Row, _ columns: [PortraitColumn], customer: () -> Int32?) {
        let values = columns.flatMap { self.values(row, $0, of: profiles.count) }
        if values.isEmpty { return }
        guard let customer = customer() else {
            unidentifiedRows += 1
            return
        }
        profiles.append(Profile(customer: customer, values: profileValues.count..<profileValues.count + values.count))
        profileValues += values
    }

    /// Merges the values of each order's lines. If an order appears in several tables, any fields missing from the
    /// winning copy are filled in from the superseded copies.
    func finish(_ ledger: OrderLedger) {
        textIndexes = [:]
        if orderValues.isEmpty { return }
        var entries: [(order: Int32, value: Value)] = []
        for (index, value) in orderValues.enumerated()
        where isAttribute(value.field) || index >= firstCountingValue[value.owner] ?? 0 {
            var order = value.owner
            while let newer = ledger.replacements[order] { order = newer }
            entries.append((order, value))
        }
        orderValues.removeAll(keepingCapacity: true)
        // The sort is stable, so the values stay in line order.
        entries.sort {
            ($0.order, $0.value.field, $0.order == $0.value.owner ? 0 : 1)
                < ($1.order, $1.value.field, $1.order == $1.value.owner ? 0 : 1)
        }
        var rest = entries[...]
        for order in 0..<Int32(ledger.orders.count) {
            starts.append(Int32(orderValues.count))
            var bytes = 0
            while let first = rest.first, first.order == order {
                let group = rest.prefix { $0.order == order && $0.value.field == first.value.field }
                rest = rest.dropFirst(group.count)
                var seen: Set<Int32> = []
                for (_, value) in group.prefix(isAttribute(first.value.field) ? 1 : .max)
                where value.owner == first.value.owner && seen.insert(value.text).inserted {
                    bytes += texts[Int(value.text)].utf8.count + 3
                    if seen.count > Limits.valuesPerOrder || bytes > ImportedPortraits.maxBytesPerOrder {
                        dropped[Int(value.field), default: 0] += 1
                    } else {
                        orderValues.append(value)
                    }
                }
            }
        }
        starts.append(Int32(orderValues.count))
    }

    // MARK: Writing

    /// Appends the order's dimensions and attributes as members of an open JSON object, each preceded by a comma.
    func appendValues(ofOrder order: Int32, hidesContacts: Bool, to buffer: ByteBuffer) {
        if starts.isEmpty { return }
        let values = orderValues[Int(starts[Int(order)])..<Int(starts[Int(order) + 1])]
        var rest = values.drop { isAttribute($0.field) }
        while let field = rest.first?.field {
            buffer.append(text: ",\"\(schema.dimensions[Int(field) - schema.attributes.count])\":[")
            let group = rest.prefix { $0.field == field }
            for index in group.indices {
                if index > group.startIndex { buffer.append(UInt8(ascii: ",")) }
                buffer.appendJSON(texts[Int(group[index].text)])
            }
            buffer.append(UInt8(ascii: "]"))
            rest = rest.dropFirst(group.count)
        }
        appendAttributes(values.prefix { isAttribute($0.field) }, hidesContacts: hidesContacts, to: buffer)
    }

    /// Returns the profile's values for the consents that the customer has refused.
    func refusals(of profile: Profile) -> [Value] {
        profileValues[profile.values].filter {
            schema.attributes[Int($0.field)].type == .consent && texts[Int($0.text)] == "false"
        }
    }

    /// Whether the profiles hold nothing but refusals, and the contacts of those who refuse.
    var hasOnlyRefusals: Bool {
        let refusers = Set(profiles.filter { !refusals(of: $0).isEmpty }.map(\.customer))
        return profiles.allSatisfy { profile in
            let others = profileValues[profile.values].filter { schema.attributes[Int($0.field)].type != .contact }
            return refusers.contains(profile.customer) && others.count == refusals(of: profile).count
        }
    }

    func appendAttributes(of profile: Profile, onlyRefusedConsents: Bool, to buffer: ByteBuffer) {
        appendAttributes(
            onlyRefusedConsents ? refusals(of: profile)[...] : profileValues[profile.values], hidesContacts: false,
            to: buffer)
    }

    private func appendAttributes(_ values: ArraySlice<Value>, hidesContacts: Bool, to buffer: ByteBuffer) {
        var isFirst = true
        for value in values {
            let (attribute, text) = (schema.attributes[Int(value.field)], texts[Int(value.text)])
            buffer.append(text: "\(isFirst ? ",\"attributes\":{" : ",")\"\(attribute.name)\":")
            isFirst = false
            switch attribute.type {
            // A granted consent is written as `implied`, so that it cannot override an opt-out. The export may be older
            // than the opt-out, and a file of events has no Kafka header that could mark it as backfill.
            case .consent where text == "true": buffer.appendJSON("implied")
            case .consent where text != "false": buffer.appendJSON(text)
            case .flag, .consent: buffer.append(text: text)
            default: buffer.appendJSON(attribute.type == .contact && hidesContacts ? "…" : text)
            }
        }
        if !isFirst { buffer.append(UInt8(ascii: "}")) }
    }
}
