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
        json.string("total", total)
        json.strings("warnings", doubts)
        json.objects("rivals", rivals) {
            json.string("formula", $0.formula)
            json.string("options", $0.options)
            json.string("total", $0.total)
        }
        json.objects("tables", tables) { table in
            json.string("name", table.name)
            json.objects("columns", table.columns) { column in
                json.string("name", column.name)
                json.strings("roles", column.roles)
            }
        }
        guard let order else { return }
        json.object("order") {
            json.string("customer_id", order.customer)
            json.string("day", order.day)
            json.string("amount", order.amount)
            json.objects("rows", order.rows) {
                json.number("number", Int64($0.number))
                json.string("formula", $0.formula)
            }
        }
    }
}
