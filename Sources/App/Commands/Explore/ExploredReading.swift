// Describes to the page of `rfmd explore` how the exports were read. It is `source.reading` in `/v1/session`.
import Cockpit
import Import

/// A copy of the results, so that the importer's memory can be freed.
struct ExploredReading: FileReading {
    private let tables: [(name: String, columns: [(name: String, roles: [String])])]
    private let order: WorkedOrder?
    private let total: String
    private let rivals: [RivalTotal]
    private let doubts: [String]

    /// Returns nil if the files have no table of orders.
    init?(_ importer: Importer) {
        tables = importer.columnRoles
        if tables.isEmpty { return nil }
        order = importer.workedOrder
        (total, rivals, doubts) = (importer.total, importer.rivals, importer.doubts)
    }

    func write(to json: JSONWriter) {
        func objects<Element>(_ key: String, _ elements: [Element], _ members: (Element) -> Void) {
            json.array(key) { for element in elements { json.object { members(element) } } }
        }
        json.string("total", total)
        json.array("warnings") { for doubt in doubts { json.string(nil, doubt) } }
        objects("rivals", rivals) {
            json.string("formula", $0.formula)
            json.string("options", $0.options)
            json.string("total", $0.total)
        }
        objects("tables", tables) { table in
            json.string("name", table.name)
            objects("columns", table.columns) { column in
                json.string("name", column.name)
                json.array("roles") { for role in column.roles { json.string(nil, role) } }
            }
        }
        guard let order else { return }
        json.object("order") {
            json.string("customer_id", order.customer)
            json.string("day", order.day)
            json.string("amount", order.amount)
            objects("rows", order.rows) {
                json.number("number", Int64($0.number))
                json.string("formula", $0.formula)
            }
        }
    }
}
