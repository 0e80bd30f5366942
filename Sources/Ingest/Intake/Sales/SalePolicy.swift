// The part that one input plays when several inputs report the same sales (docs/orders/sources.md).
import Model

/// The kinds of source, from the one that knows a sale best to the one that knows it least.
package enum SaleRole: String, CaseIterable, Comparable, Sendable {
    case shop, payments, tracker

    package static func < (a: Self, b: Self) -> Bool { a != b && (a == .shop || b == .tracker) }

    var others: [SaleRole] { Self.allCases.filter { $0 != self } }

    /// Adds up the amounts of this role's reports. An order may be paid in parts, but two trackers report the same money.
    func total(_ amounts: [Int64]) -> Int64 {
        min(self == .payments ? amounts.reduce(0, +) : amounts.max() ?? 0, Limits.orderMinorUnits)
    }
}

/// The values of `inputs[].overlap`, which says which of an input's sales another input reports too.
package enum SaleOverlap: String, CaseIterable, Sendable {
    /// Those that share a reference or an order number with the other input's record.
    case proven
    /// Also those with the same buyer and amount within an hour.
    case likely
    /// All of them, so that none counts by itself.
    case all
}

/// The name under which an input stores its owners, and the prefix of its order ids.
package struct SaleSource: Sendable {
    var role: SaleRole
    var shop: String
    var prefix: String

    package init(role: SaleRole, shop: String, prefix: String = "") {
        (self.role, self.shop, self.prefix) = (role, shop, prefix)
    }
}

package struct SalePolicy: Sendable {
    package var role: SaleRole
    package var overlap = SaleOverlap.proven
    /// The prefix of the input's order ids.
    package var prefix = ""
    /// True if a payment provider has made up the input's customer ids, so that they are not the shop's accounts.
    package var hasPayerIDs = false
    /// True if the configuration has inputs of several roles.
    package var hasOtherSources = false
    /// True if any input has `overlap: likely`.
    package var needsAmountIndex = false
    /// Every input that supplies orders.
    package var sources: [SaleSource] = []
    /// False if there are several shops, so that an order number may stand for several orders.
    package var isOnlyShop = true

    package init(role: SaleRole) { self.role = role }
}
