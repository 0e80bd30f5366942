// The prefixes that a shop's inputs add to order and customer ids when there are several shops. The shop's exports lack
// them, so the import adds them.
import Codec
import Intake

package struct ShopPrefixes: Sendable, Equatable {
    private var orderPrefix = ""
    private var numberPrefix = ""
    private var emailPrefix = ""

    package init() {}

    /// Takes the prefixes from the mappings of the shop's inputs.
    package init(_ sources: [SourceMapping]) {
        let sales = sources.flatMap(\.events).filter { $0.kind == .order || $0.kind == .purchase }
        func prefix(_ field: Field, isAddress: Bool) -> String? {
            for case .at(let paths, let reading) in sales.flatMap({ $0.fields[field] ?? [] }) {
                let isEmailField = reading.isLowercased || paths.allSatisfy { ColumnName($0.text).has(.email) }
                if field == .orderID || isEmailField == isAddress { return reading.prefix }
            }
            return nil
        }
        orderPrefix = prefix(.orderID, isAddress: false) ?? ""
        numberPrefix = prefix(.customerID, isAddress: false) ?? ""
        emailPrefix = prefix(.customerID, isAddress: true) ?? numberPrefix
    }

    func order(_ id: String) -> String { orderPrefix + id }

    func customer(_ id: String) -> String { (CustomerIDKind(id) == .address ? emailPrefix : numberPrefix) + id }
}
