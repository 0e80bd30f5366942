// What the inputs of one of several shops put before their ids: its exports do not have it.
import Codec
import Intake

package struct ShopPrefixes: Sendable, Equatable {
    private var ofOrders = ""
    private var ofNumbers = ""
    private var ofAddresses = ""

    package init() {}

    /// `sources`: those of the shop.
    package init(_ sources: [SourceMapping]) {
        let sales = sources.flatMap(\.events).filter { $0.kind == .order || $0.kind == .purchase }
        func readings(_ field: Field) -> [SourceMapping.Reading] {
            sales.flatMap { $0.fields[field] ?? [] }.compactMap {
                if case .at(_, let reading) = $0 { reading } else { nil }
            }
        }
        ofOrders = readings(.orderID).first?.prefix ?? ""
        ofNumbers = readings(.customerID).first { !$0.isLowercased }?.prefix ?? ""
        ofAddresses = readings(.customerID).first(where: \.isLowercased)?.prefix ?? ofNumbers
    }

    func order(_ id: String) -> String { ofOrders + id }

    func customer(_ id: String) -> String { (NameKind(id) == .address ? ofAddresses : ofNumbers) + id }
}
