// With several shops, each shop's inputs add prefixes to its order and customer ids. Export files lack these prefixes,
// so the import has to add them.
import Codec
import Intake
import Tables

package struct ShopPrefixes: Sendable, Equatable {
    private var orderPrefix = ""
    private var numberPrefix = ""
    private var emailPrefix = ""

    package init() {}

    /// Takes the prefixes from the mappings of the shop's inputs.
    package init(_ sources: [SourceMapping]) {
        let sales = sources.flatMap(\.events).filter { $0.kind == .order || $0.kind == .purchase }
        func prefix(_ field: Field, isEmail: Bool) -> String? {
            for case .at(let paths, let options) in sales.flatMap({ $0.fields[field] ?? [] }) {
                let isEmailField = options.isLowercased || paths.allSatisfy { ColumnName($0.text).has(.email) }
                if field == .orderID || isEmailField == isEmail { return options.prefix }
            }
            return nil
        }
        orderPrefix = prefix(.orderID, isEmail: false) ?? ""
        numberPrefix = prefix(.customerID, isEmail: false) ?? ""
        emailPrefix = prefix(.customerID, isEmail: true) ?? numberPrefix
    }

    func order(_ id: String) -> String { orderPrefix + id }

    func withoutPrefix(order id: String) -> String { orderPrefix.isEmpty ? id : String(id.trimmingPrefix(orderPrefix)) }

    func customer(_ id: String) -> String { (CustomerIDKind(id) == .emailAddress ? emailPrefix : numberPrefix) + id }
}
