// `rfmd query --list NAME` runs a query that is saved in the configuration, and can deliver its result.
import HTTPServer
import Model
import Settings

struct NamedList {
    private let list: ListSettings

    /// Looks up a list by name. If there is no such list, prints an error and returns nil.
    init?(_ name: String?, _ configuration: Configuration) {
        let lists = configuration.settings.cockpit.lists
        let known =
            lists.isEmpty
            ? "no lists are configured" : "the configured lists are \(lists.map(\.name).joined(separator: ", "))"
        guard let name else {
            printError("rfmd query: --deliver needs --list NAME, where NAME is a list in cockpit.lists; \(known)\n")
            return nil
        }
        guard let list = lists.first(where: { $0.name == name }) else {
            printError("rfmd query: --list: '\(name)' is not in cockpit.lists; \(known)\n")
            return nil
        }
        self.list = list
    }

    /// Adds the list's filter, sort order and limit to the parameters. Values from the command line take precedence.
    func fill(_ parameters: inout [String: String]) {
        parameters["where"] = parameters["where"] ?? list.condition?.value
        if list.isContactable == true { parameters["contactable"] = "1" }
        parameters["sort"] = parameters["sort"] ?? list.order?.value
        parameters["limit"] = parameters["limit"] ?? list.limit.map { String($0) }
    }

    func deliver(_ parameters: [String: String], from runner: CustomerQueryRunner) -> Int32 {
        guard list.folder != nil || !list.mail.isEmpty else {
            printError("rfmd query: the list '\(list.name)' has neither 'folder' nor 'mail' set in the configuration\n")
            return ExitCode.configuration
        }
        defer { runner.printWarnings() }
        let table: CockpitClient.Response
        do throws(CockpitFailure) {
            table = try runner.send(HTTPRequest("/v1/customers.csv", parameters))
        } catch { return fail(error.text) }
        guard table.status == 200 else { return fail(table.text) }
        let customers = max(0, NamedList.rows(of: table.body) - 1)
        do throws(TextFailure) {
            let destinations = try ListDelivery(list: list, table: table.body, customers: customers).run()
            printOut("\(customers.counted("customer")): \(destinations.joined(separator: ", "))\n")
            return ExitCode.success
        } catch { return fail(error.text) }
    }

    private func fail(_ text: String) -> Int32 {
        printError("rfmd query: \(text)\n")
        return ExitCode.failure
    }

    /// Counts the rows of a CSV file. A line break inside a quoted field, such as a customer id, does not end a row.
    private static func rows(of table: [UInt8]) -> Int {
        var (rows, isQuoted) = (0, false)
        for byte in table {
            if byte == 0x22 { isQuoted.toggle() }
            if byte == 0x0A && !isQuoted { rows += 1 }
        }
        return rows
    }
}
