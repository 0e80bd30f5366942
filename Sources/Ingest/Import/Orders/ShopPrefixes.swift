// The prefixes that a shop's inputs add to order and customer ids when there are several shops. The shop's exports lack
// them, so the import adds them.
import Codec
import Intake

package struct ShopPrefixes: Sendable, Equatable {
    private var ofOrders = ""
    private var ofNumbers = ""
    private var ofAddresses = ""

    package init() {}

    /// Takes the prefixes from the mappings of the shop's inputs.
    package init(_ sources: [SourceMapping]) {
        let sales = sources.flatMap(\.events).filter { $0.kind == .order || $0.kind == .purchase }
        func prefix(_ field: Field, isAddress: Bool) -> String? {
            for case .at(let places, let reading) in sales.flatMap({ $0.fields[field] ?? [] }) {
                let namesAddress = reading.isLowercased || places.allSatisfy { ColumnName($0.text).has(.email) }
                if field == .orderID || namesAddress == isAddress { return reading.prefix }
            }
            return nil
        }
        ofOrders = prefix(.orderID, isAddress: false) ?? ""
        ofNumbers = prefix(.customerID, isAddress: false) ?? ""
        ofAddresses = prefix(.customerID, isAddress: true) ?? ofNumbers
    }

    func order(_ id: String) -> String { ofOrders + id }

    func customer(_ id: String) -> String { (NameKind(id) == .address ? ofAddresses : ofNumbers) + id }
}
