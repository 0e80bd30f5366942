// Decides under which id a shop's order counts, for the intake and for the import. An export may have only the number
// where the webhooks have the id, and one order's number may be another order's id.
import Model

extension SaleReport {
    /// An earlier report of the same order. Of several, the strongest is the right one.
    package struct Twin {
        package var id: String
        package var strength: Int
    }

    /// A longer id, such as Shopify's, is never an order's number.
    private static let maxNumberDigits = 8
    private static let maxSmallDrift: Int64 = 500

    /// True for a shop's order whose number differs from its id.
    package var hasOwnNumber: Bool { role == .shop && !numbers.isEmpty && !numbers.contains(ownID) }

    /// True if the order's id may be another order's number.
    var hasAmbiguousID: Bool { hasOwnNumber && ownID.utf8.count <= Self.maxNumberDigits }

    /// The difference between the order's id and its number, if it is so small that another order gets this id as its
    /// number within hours.
    var smallDrift: Int64? {
        guard hasAmbiguousID, let id = Int64(ownID) else { return nil }
        return numbers.compactMap { Int32($0) }.map { abs(Int64($0) - id) }.first { $0 < Self.maxSmallDrift }
    }

    /// A column of an export that seems to hold ids may hold numbers.
    private var possibleNumbers: [String] { numbers.isEmpty ? [ownID] : numbers }

    /// What only some sources put before an order's number or id. Shopify's web pixel gives trackers a global id.
    private static let optionalPrefixes = ["#", "gid://shopify/Order/", "gid://shopify/OrderIdentity/"]

    /// Returns an order's number or id in the form that all sources share.
    package static func plain(_ number: String) -> String {
        let prefix = optionalPrefixes.first { number.hasPrefix($0) && number != $0 }
        return prefix.map { String(number.dropFirst($0.count)) } ?? number
    }

    /// Returns what is appended to a reused order number.
    package static func dateSuffix(_ time: Int64) -> String { "/\(CivilTime.text(time).prefix(10))" }

    /// Returns the one of `others` that reports this order, perhaps under its other name.
    package func twin(among others: [SaleReport], isSameBuyer: (SaleReport) -> Bool) -> Twin? {
        others.compactMap { twin($0, isSameBuyer: isSameBuyer($0)) }.max { $0.strength < $1.strength }
    }

    private func twin(_ other: SaleReport, isSameBuyer: Bool) -> Twin? {
        let hasNumber = possibleNumbers.contains(where: other.possibleNumbers.contains)
        let hasID = ownID == other.ownID
        guard hasNumber || hasID else { return nil }
        // Otherwise one report has as a number what the other has as an id.
        let isSameKindOfName = numbers.isEmpty || other.numbers.isEmpty ? hasID : hasNumber
        let isSameAmount = amount > 0 && amount == other.amount
        let (gap, isNearInTime) = (abs(occurredAt - other.occurredAt), isNear(other.occurredAt))
        let isSame: Bool
        if !isSameKindOfName && (smallDrift != nil || other.smallDrift != nil) {
            isSame = isNearInTime && SaleMatch.isBeyondDoubt(isSameAmount, isSameBuyer, gap: gap)
        } else if isNearInTime {
            // A failed order's webhook has left neither its amount nor its buyer, whereas an export has both.
            let isBlank = other.hasFailed && other.amount == 0
            isSame = isSameAmount || isSameBuyer || hasID && gap == 0 || isBlank && isSameKindOfName
        } else {
            // An export may date an order by its payment or its delivery.
            isSame = isImported && isSameKindOfName && isSameAmount && isSameBuyer && gap <= SaleMatch.numberWindow
        }
        // Each agreement outweighs the kind of name, which only breaks a tie.
        let agreements = [isSameAmount, isSameBuyer, isNearInTime].count { $0 }
        return isSame ? Twin(id: other.id, strength: 2 * agreements + (isSameKindOfName ? 1 : 0)) : nil
    }

    /// Returns the id for an order without a twin. It gets a suffix if it would replace another order: the date if the
    /// order has only its number, and `/id` if the other order counts under its number.
    package func freeID(among others: [SaleReport]) -> String {
        guard !numbers.isEmpty, let other = others.first(where: { $0.id == id }), !other.numbers.isEmpty,
            !other.numbers.contains(where: numbers.contains)
        else { return id }
        if numbers.contains(ownID) { return id + Self.dateSuffix(occurredAt) }
        return other.numbers.contains(ownID) ? id + "/id" : id
    }
}
