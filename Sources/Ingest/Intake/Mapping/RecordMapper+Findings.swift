// Explains which parts of a record produced its events, for users who are testing a mapping.
import Codec

extension RecordMapper {
    /// A path from the mapping and the value found there.
    package struct Sight: Equatable {
        package var place: String
        /// Nil for an object, an array or a missing value.
        package var value: String?
        package var isThere = true
    }

    /// Explains how one event in a record was interpreted.
    package struct Finding {
        /// Nil if no event of the mapping matched.
        package var kind: SourceMapping.Kind?
        /// The values that determined the kind. If no event matched, these are all the values that were tested.
        package var told: [Sight]
        /// The path from which each field was read.
        package var places: [Field: String]
        /// The value that determined the order's status.
        package var status: Sight?
        /// A value that looks like a status but that the mapping does not read. It is set only if `status` is nil.
        package var unreadStatus: Sight?
        /// The names of the top-level scalars that the mapping does not use.
        package var unread: [String] = []
    }

    private static let byOrder = "an earlier record of the order"

    /// The explanations for the most recently read record, whose bytes must still be valid. Empty if the record was not
    /// a JSON document.
    package var findings: [Finding] {
        guard let root = view.root else { return [] }
        return items(of: root).enumerated().map { place, item in
            fields.item = item
            var finding = finding()
            finding.unread = unread(of: item)
            if namedByOrder.contains(place) { finding.places[.customerID] = RecordMapper.byOrder }
            return finding
        }
    }

    private func finding() -> Finding {
        for rule in rules {
            let held = rule.when.first { $0.allSatisfy(fields.holds) }
            if held == nil && !rule.when.isEmpty { continue }
            var finding = Finding(
                kind: rule.kind, told: (held ?? []).map(sight), places: places(rule), status: status(rule))
            if rule.kind == .order && finding.status == nil { finding.unreadStatus = unreadStatus(rule) }
            return finding
        }
        var told: [Sight] = []
        for sight in rules.flatMap(\.when).joined().map(sight) where !told.contains(sight) { told.append(sight) }
        return Finding(kind: nil, told: told, places: [:])
    }

    /// Returns a possible status value that the mapping ignores, for an order that counts only by default.
    private func unreadStatus(_ rule: Rule) -> Sight? {
        guard (try? fields.status(rule)) == "counts" else { return nil }
        // Paths with `else: next` are not treated as read, because they ignore every value that they do not list.
        let places = rule.sources(.status).flatMap { source -> [RecordPath] in
            if case .at(let paths, let reading) = source, !reading.statuses.leavesOthers { paths } else { [] }
        }
        let known = places.compactMap { $0.parent?.name }
        for part in ["status", "state"] {
            guard let member = view.value(named: part, of: fields.item),
                !known.contains(where: { $0.isLike(Name(member.name.utf8)) })
            else { continue }
            return Sight(place: "/\(member.name)", value: member.value)
        }
        return nil
    }

    /// Returns the names of the item's scalars that the mapping does not use. Names are compared loosely, like column
    /// names in databases.
    private func unread(of item: Found) -> [String] {
        let conditions = (mapping.tests + mapping.backfills + rules.flatMap(\.when)).joined()
        let sources = rules.flatMap { Field.allCases.flatMap($0.sources) }
        let known = conditions.flatMap(\.allPlaces) + sources.flatMap(\.places)
        let names = known.filter { $0.root == .item }.compactMap(\.firstName)
        return view.names(in: item).filter { name in !names.contains { $0.isLike(Name(name.utf8)) } }
    }

    /// Returns the first of the condition's paths that has a value, or else its first path.
    private func sight(_ condition: SourceMapping.Condition) -> Sight {
        condition.places.lazy.compactMap(sight).first
            ?? Sight(place: condition.places.first?.text ?? "", isThere: false)
    }

    /// Returns nil if the path has no value.
    private func sight(_ path: RecordPath) -> Sight? {
        guard let found = view.first(path, in: fields.item), view.holdsSomething(found) else { return nil }
        return view.sight(found, at: path.text)
    }

    private func status(_ rule: Rule) -> Sight? {
        (try? fields.statusAndPlace(rule))?.place.flatMap(sight)
    }

    private func places(_ rule: Rule) -> [Field: String] {
        var places: [Field: String] = [:]
        for field in Field.allCases {
            places[field] =
                field == .status
                ? status(rule)?.place : rule.sources(field).lazy.compactMap { self.place($0, field) }.first
        }
        return places
    }

    /// Describes where a source found its value, or returns nil if it has none for this event.
    private func place(_ source: SourceMapping.Source, _ field: Field) -> String? {
        switch source {
        case .at(let paths, _): paths.first { holdsValue($0, field) }?.text
        case .constant: "the mapping"
        case .sum(let paths, let times, _): sum(paths, times)
        case .join(let paths):
            paths.allSatisfy { holdsValue($0, field) } ? paths.map(\.text).joined(separator: " and ") : nil
        case .owner, .nobody: nil
        }
    }

    private func sum(_ paths: [RecordPath], _ times: Name?) -> String? {
        let parts = paths.filter { $0.isSingle ? holdsValue($0, .amount) : view.hasElements($0, in: fields.item) }
            .map { path in "\(path.text)\(times.map { number(of: path, $0) } ?? "")" }
        return parts.isEmpty ? nil : "sum of \(parts.joined(separator: " and "))"
    }

    private func number(of path: RecordPath, _ times: Name) -> String {
        let holders = path.parent.map { view.all($0.path, in: fields.item) } ?? []
        let isThere = holders.contains { view.member(times, of: $0) != nil }
        return isThere ? ", each times its quantity" : ", each counted once: no element has the member named in 'times'"
    }

    private func holdsValue(_ path: RecordPath, _ field: Field) -> Bool {
        guard let scalar = fields.scalar(path), scalar.kind != .boolean else { return false }
        switch field {
        case .eventID, .customerID, .orderID: return !scalar.bytes.trimmed.withoutZeros.isNobody
        default: return true
        }
    }
}

/// Finds which of several JSON pointers has a value, in a record that is read without the intake.
package final class PointerFinder {
    private let view = RecordView(isLoose: false)

    package init() {}

    /// Returns the first value that is present and not null. With `isCustomer`, placeholder ids are skipped too.
    package func first(
        _ pointers: [String], in value: UnsafeRawBufferPointer, isCustomer: Bool = false
    ) -> RecordMapper.Sight? {
        let record = SourceRecord(topic: "", partition: 0, offset: 0, timestamp: 0, key: nil, value: value)
        guard view.open(record, value, hasSchema: false), let root = view.root else { return nil }
        defer { view.close() }
        let found = pointers.lazy.compactMap { pointer -> RecordMapper.Sight? in
            guard let path = try? RecordPath(pointer), let found = self.view.first(path, in: root) else { return nil }
            if isCustomer, self.view.scalar(found)?.bytes.isNobody == true { return nil }
            return self.view.sight(found, at: pointer)
        }
        return found.first
    }
}

extension RecordView {
    fileprivate func sight(_ found: Found, at place: String) -> RecordMapper.Sight {
        RecordMapper.Sight(place: place, value: scalar(found).map { String(decoding: $0.bytes, as: UTF8.self) })
    }
}
