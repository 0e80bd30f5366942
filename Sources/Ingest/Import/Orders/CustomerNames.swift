// Whether files and live records name customers in the same way: else one person would be two customers.

package enum CustomerNames {
    /// Why one person would be two; nil if nothing speaks for it. `joined`: those of the files whom the live records are known to have, with their
    /// names there. What names look like decides for the others.
    package static func difference(
        _ live: Set<String>, _ imported: Set<String>, joined: [String: String] = [:]
    ) -> String? {
        let unknown = imported.filter { !live.contains($0) && joined[$0] == nil }
        if unknown.count * 100 < imported.count || unknown.isEmpty { return nil }
        let common = imported.count - unknown.count
        let known =
            common == 0
            ? "Of \(imported.count) customers of the files none is in the live records, and each would be two"
            : "Of \(imported.count) customers of the files \(common) are in the live records, and each of the others would be two"
        if let (here, there) = writtenOtherwise(live, imported, unknown) {
            return
                "one customer is '\(here)' in the files and '\(there)' in the live records. \(known). Write them "
                + "in the files as in the live records, take another column (--buyer COLUMN), \(wayOut)"
        }
        guard let (here, there) = namedOtherwise(live, imported, joined) else { return nil }
        return
            "customers are named by \(here.kind) in the files, as '\(here.example)', and by \(there.kind) in the live records, as '\(there.example)'. "
            + "\(known). Take an export of customers that has both (--customers FILE), another column (--buyer COLUMN), \(wayOut)"
    }

    private static let wayOut =
        "or name them in the live input as the files do (customer_id, docs/mapping.md), and count anew (rfmd recount)"

    // MARK: The same name, written otherwise

    private static func writtenOtherwise(
        _ live: Set<String>, _ imported: Set<String>, _ unknown: Set<String>
    ) -> (here: String, there: String)? {
        let others = Dictionary(live.subtracting(imported).map { (core($0), $0) }, uniquingKeysWith: min)
        let found = unknown.filter { others[core($0)] != nil }
        guard found.count * 10 >= min(live.count, unknown.count), found.count * 100 >= imported.count,
            let here = found.min()
        else { return nil }
        return others[core(here)].map { (here, $0) }
    }

    /// What is the same in `0170 1234567` and `+491701234567`, in `00482211`, `482,211` and `482211`, in `Ann_W` and `ann_w`.
    private static func core(_ id: String) -> String {
        switch NameKind(id) {
        case .other where id.allSatisfy { $0.isASCII && $0.isWholeNumber || " .,'-".contains($0) }:
            String(id.filter(\.isWholeNumber).drop { $0 == "0" })
        case .address, .other: id.lowercased()
        case .telephone: String(id.filter(\.isWholeNumber).suffix(8))
        case .number: String(id.drop { $0 == "0" })
        }
    }

    // MARK: Names of another kind

    /// nil if there are none.
    static func usualKind(of ids: Set<String>) -> NameKind? { NameKinds(ids, beside: []).sorted.first }

    private typealias Naming = (kind: String, example: String)

    private static func namedOtherwise(
        _ live: Set<String>, _ imported: Set<String>, _ joined: [String: String]
    ) -> (here: Naming, there: Naming)? {
        let (here, there) = (NameKinds(imported, beside: live), NameKinds(live, beside: imported))
        guard let most = here.sorted.first else { return nil }
        // Whose orders stand in the live records shows how they name such customers.
        let renamed = joined.filter { NameKind($0.key) != NameKind($0.value) }
        let proven = Dictionary(grouping: renamed, by: { NameKind($0.value) }).filter {
            $0.value.count * 100 >= joined.count
        }
        for kind in there.sorted where (there.isUsual(kind) || proven[kind] != nil) && !here.has(kind) {
            // Guests are named by their address beside customers with a number. That the files have none of them proves nothing.
            if there.isUsual(most) && (kind == .address || kind == .telephone) { continue }
            guard let same = proven[kind]?.min(by: { $0.key < $1.key }) else {
                return (here.naming(most), there.naming(kind))
            }
            return ((NameKind(same.key).rawValue, same.key), (kind.rawValue, same.value))
        }
        return nil
    }
}

/// What a customer's name is, by what it looks like.
enum NameKind: String {
    case address = "e-mail address"
    case telephone = "telephone number"
    case number
    case other = "other names"

    init(_ id: String) {
        let digits = id.filter { $0.isASCII && $0.isWholeNumber }
        if id.contains("@") {
            self = .address
        } else if digits.count < id.count {
            let isWritten = id.allSatisfy { $0.isASCII && $0.isWholeNumber || "+ -()/.".contains($0) }
            let isLong = digits.count >= 10 || digits.count >= 7 && "+0(".contains(id.first ?? " ")
            self = isWritten && isLong && digits.count <= 15 ? .telephone : .other
        } else {
            self = NameKind.isDialled(digits) ? .telephone : .number
        }
    }

    /// 01701234567, 00491701234567 and 13800138000, which no counter comes to by itself.
    private static func isDialled(_ digits: String) -> Bool {
        if digits.hasPrefix("00") { return (11...15).contains(digits.count) && !digits.hasPrefix("000") }
        if digits.hasPrefix("0") { return (9...12).contains(digits.count) }
        return digits.count == 11 && digits.hasPrefix("1") && digits.dropFirst().first.map { $0 >= "3" } == true
    }
}

/// The names of one side by their kinds.
private struct NameKinds {
    private var names: [NameKind: [String]]
    private let count: Int

    init(_ ids: Set<String>, beside others: Set<String>) {
        names = Dictionary(grouping: ids, by: NameKind.init)
        count = ids.count
        // 2125551234 is a number like any other, but for those beside it, which are all much shorter.
        let (own, other) = (NameKinds.lengths(ids), NameKinds.lengths(others))
        if let own, let other, own.lowerBound >= 9, own.upperBound <= 12, other.upperBound + 2 <= own.lowerBound {
            names[.telephone, default: []] += names.removeValue(forKey: .number) ?? []
        }
    }

    /// How many digits nearly all of the numbers have; nil where they are too few to tell.
    private static func lengths(_ ids: Set<String>) -> ClosedRange<Int>? {
        let all = ids.filter { NameKind($0) == .number }.map(\.utf8.count).sorted()
        return all.count < 10 ? nil : all[all.count / 20]...all[all.count - 1 - all.count / 20]
    }

    /// Those of the most names first.
    var sorted: [NameKind] {
        names.keys.sorted { (names[$1]?.count ?? 0, $0.rawValue) < (names[$0]?.count ?? 0, $1.rawValue) }
    }

    /// One in ten is named so.
    func isUsual(_ kind: NameKind) -> Bool { (names[kind]?.count ?? 0) * 10 >= count }

    /// One in a hundred is.
    func has(_ kind: NameKind) -> Bool { (names[kind]?.count ?? 0) * 100 >= max(count, 1) }

    func naming(_ kind: NameKind) -> (kind: String, example: String) { (kind.rawValue, names[kind]?.min() ?? "") }
}
