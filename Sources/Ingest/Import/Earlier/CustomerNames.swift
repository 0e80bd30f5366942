// Checks that the imported files and the live records identify customers in the same way. Otherwise one person would
// become two customers. Live records are the ones that are already in Kafka.
import Model

package enum CustomerNames {
    /// Returns a message that explains why one person would become two customers, or nil if there is no sign of that.
    ///
    /// `matched` maps imported ids to live ids for the customers who are known to be in both. The other customers are
    /// judged by the format of their ids. `hasAddress` says whether `identity` has linked an email address to an id.
    package static func mismatch(
        _ live: Set<String>, _ imported: Set<String>, matched: [String: String] = [:],
        hasAddress: (String) -> Bool = { _ in false }
    ) -> String? {
        let unknown = imported.filter { !live.contains($0) && matched[$0] == nil }
        if unknown.count * 100 < imported.count || unknown.isEmpty { return nil }
        let overlap = describeOverlap(total: imported.count, unknown: unknown.count)
        if let (inFiles, inLive) = spellingMismatch(live, imported, unknown) {
            return
                "the same customer appears as '\(inFiles)' in the files and '\(inLive)' in the live records. \(overlap). Change the ids "
                + "in the files to match the live records, choose another column (--buyer COLUMN), \(mappingAdvice)"
        }
        guard let (inFiles, inLive) = kindMismatch(live, imported, matched, hasAddress) else { return nil }
        return
            "customers are identified by \(inFiles.kind) in the files, such as '\(inFiles.example)', and by \(inLive.kind) in the live records, such as '\(inLive.example)'. "
            + "\(overlap). Pass a customer export that contains both ids (--customers FILE), choose another column (--buyer COLUMN), \(mappingAdvice)"
            + (live.count > maxTrialCustomers
                ? "" : ". If the live records were only a trial, remove their customers (rfmd erase)")
    }

    /// More live customers than this are not the result of trying rfmd by hand.
    private static let maxTrialCustomers = 3

    /// Says how many of the imported customers are in the live records. `unknown` is at least 1.
    private static func describeOverlap(total: Int, unknown: Int) -> String {
        let result = "would become two customers"
        if total == 1 { return "The only customer in the files is not in the live records, and \(result)" }
        if unknown == total {
            return "None of the \(total) customers in the files appear in the live records, so each \(result)"
        }
        let shared = (total - unknown).counted("is", "are")
        let others = unknown == 1 ? "the other one" : "each of the others"
        return "Of the \(total) customers in the files, \(shared) in the live records, and \(others) \(result)"
    }

    private static let mappingAdvice =
        "or change the live input to use the same ids as the files (customer_id, docs/orders/mapping.md) and rebuild the state (rfmd recount)"

    // MARK: The same id in a different spelling

    private static func spellingMismatch(
        _ live: Set<String>, _ imported: Set<String>, _ unknown: Set<String>
    ) -> (inFiles: String, inLive: String)? {
        let others = Dictionary(live.subtracting(imported).map { (normalised($0), $0) }, uniquingKeysWith: min)
        let found = unknown.filter { others[normalised($0)] != nil }
        guard found.count * 10 >= min(live.count, unknown.count), found.count * 100 >= imported.count,
            let inFiles = found.min()
        else { return nil }
        return others[normalised(inFiles)].map { (inFiles, $0) }
    }

    /// Normalises an id so that different spellings compare equal. A telephone number keeps its last eight digits, a
    /// number loses its separators and leading zeros, and any other id is lowercased. This equates `0170 1234567` and
    /// `+491701234567`; `00482211`, `482,211` and `482211`; and `Ann_W` and `ann_w`.
    private static func normalised(_ id: String) -> String {
        switch CustomerIDKind(id) {
        case .other where id.allSatisfy { $0.isASCII && $0.isWholeNumber || " .,'-".contains($0) }:
            String(id.filter(\.isWholeNumber).drop { $0 == "0" })
        case .emailAddress, .other: id.lowercased()
        case .telephone: String(id.filter(\.isWholeNumber).suffix(8))
        case .number: String(id.drop { $0 == "0" })
        }
    }

    // MARK: Ids of a different kind

    /// Returns the most common kind of id, or nil if there are no ids.
    static func mostCommonKind(of ids: Set<String>) -> CustomerIDKind? {
        CustomerIDsByKind(ids, comparedWith: []).sorted.first
    }

    private typealias KindExample = (kind: String, example: String)

    private static func kindMismatch(
        _ live: Set<String>, _ imported: Set<String>, _ matched: [String: String], _ hasAddress: (String) -> Bool
    ) -> (inFiles: KindExample, inLive: KindExample)? {
        let (inFiles, inLive) = (
            CustomerIDsByKind(imported, comparedWith: live), CustomerIDsByKind(live, comparedWith: imported)
        )
        guard let dominant = inFiles.sorted.first else { return nil }
        // Customers whose orders also appear in the live records show which kind of id is used there.
        let renamed = matched.filter { CustomerIDKind($0.key) != CustomerIDKind($0.value) }
        let proven = Dictionary(grouping: renamed, by: { CustomerIDKind($0.value) }).filter {
            $0.value.count * 100 >= matched.count
        }
        // An address on one side joins its account on the other, provided that the accounts come with their addresses.
        let linked =
            dominant == .emailAddress
            ? inLive.sorted.filter { inLive.areLinked($0, hasAddress) }
            : inFiles.areLinked(dominant, hasAddress) ? [.emailAddress] : []
        for kind in inLive.sorted where (inLive.isCommon(kind) || proven[kind] != nil) && !inFiles.has(kind) {
            if linked.contains(kind) { continue }
            // Live records may identify guests by e-mail address or telephone, and other customers by number. It is not
            // a mismatch if such guests are missing from the files.
            if inLive.isCommon(dominant) && (kind == .emailAddress || kind == .telephone) { continue }
            // Likewise, a tracker knows a guest who buys only by their cookie.
            if kind == .other && proven[kind] == nil && inLive.isCommon(dominant) && !matched.isEmpty { continue }
            guard let same = proven[kind]?.min(by: { $0.key < $1.key }) else {
                return (inFiles.kindExample(dominant), inLive.kindExample(kind))
            }
            return ((CustomerIDKind(same.key).rawValue, same.key), (kind.rawValue, same.value))
        }
        return nil
    }
}

/// The kind of a customer id, judged by its format.
enum CustomerIDKind: String {
    case emailAddress = "e-mail address"
    case telephone = "telephone number"
    case number
    case other = "other kinds of id"

    init(_ id: String) {
        let digits = id.filter { $0.isASCII && $0.isWholeNumber }
        if id.contains("@") {
            self = .emailAddress
        } else if digits.count < id.count {
            let isFormatted = id.allSatisfy { $0.isASCII && $0.isWholeNumber || "+ -()/.".contains($0) }
            let isLong = digits.count >= 10 || digits.count >= 7 && "+0(".contains(id.first ?? " ")
            self = isFormatted && isLong && digits.count <= 15 ? .telephone : .other
        } else {
            self = CustomerIDKind.looksLikePhoneNumber(digits) ? .telephone : .number
        }
    }

    /// Returns whether the digits have the length and prefix of a national (01701234567), international
    /// (00491701234567) or Chinese mobile (13800138000) telephone number. A sequential id would never get that large.
    private static func looksLikePhoneNumber(_ digits: String) -> Bool {
        if digits.hasPrefix("00") { return (11...15).contains(digits.count) && !digits.hasPrefix("000") }
        if digits.hasPrefix("0") { return (9...12).contains(digits.count) }
        return digits.count == 11 && digits.hasPrefix("1") && digits.dropFirst().first.map { $0 >= "3" } == true
    }
}

/// The customer ids of either the files or the live records, grouped by kind.
private struct CustomerIDsByKind {
    private var idsByKind: [CustomerIDKind: [String]]
    /// The total number of ids.
    private let count: Int

    init(_ ids: Set<String>, comparedWith others: Set<String>) {
        idsByKind = Dictionary(grouping: ids, by: CustomerIDKind.init)
        count = ids.count
        // Numeric ids of 9 to 12 digits, such as 2125551234, could be customer numbers or telephone numbers. Treat them
        // as telephone numbers if the numeric ids in `others` are at least two digits shorter.
        let (ownLengths, other) = (CustomerIDsByKind.lengths(ids), CustomerIDsByKind.lengths(others))
        if let ownLengths, let other, ownLengths.lowerBound >= 9, ownLengths.upperBound <= 12,
            other.upperBound + 2 <= ownLengths.lowerBound
        {
            idsByKind[.telephone, default: []] += idsByKind.removeValue(forKey: .number) ?? []
        }
    }

    /// Returns the length range of the numeric ids, ignoring the shortest and longest 5%. Returns nil if there are too
    /// few ids.
    private static func lengths(_ ids: Set<String>) -> ClosedRange<Int>? {
        let all = ids.filter { CustomerIDKind($0) == .number }.map(\.utf8.count).sorted()
        return all.count < 10 ? nil : all[all.count / 20]...all[all.count - 1 - all.count / 20]
    }

    /// The kinds, most frequent first.
    var sorted: [CustomerIDKind] {
        idsByKind.keys.sorted { (idsByKind[$1]?.count ?? 0, $0.rawValue) < (idsByKind[$0]?.count ?? 0, $1.rawValue) }
    }

    /// Returns whether at least 10% of the ids are of this kind.
    func isCommon(_ kind: CustomerIDKind) -> Bool { (idsByKind[kind]?.count ?? 0) * 10 >= count }

    /// Returns whether at least 1% of the ids are of this kind.
    func has(_ kind: CustomerIDKind) -> Bool { (idsByKind[kind]?.count ?? 0) * 100 >= max(count, 1) }

    /// Returns whether nearly all ids of this kind have an address. Even among a few, one may have been entered by hand.
    func areLinked(_ kind: CustomerIDKind, _ hasAddress: (String) -> Bool) -> Bool {
        let ids = idsByKind[kind] ?? []
        let linked = ids.count(where: hasAddress)
        return ids.count - linked <= max(ids.count / 10, min(linked, 1))
    }

    func kindExample(_ kind: CustomerIDKind) -> (kind: String, example: String) {
        (kind.rawValue, idsByKind[kind]?.min() ?? "")
    }
}
