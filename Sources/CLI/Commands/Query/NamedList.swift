// `rfmd query --list NAME` runs a query that is saved in the configuration, and can deliver its result.
import Config
import HTTPServer
import History
import Model
import Options
import Processes
import Queries
import Reporting
import Settings
import TextIO

struct NamedList {
    private let list: ListSettings

    /// Looks up the list that --list names, and ends the command if there is none.
    init(_ invocation: Invocation, _ configuration: Configuration) throws {
        let lists = configuration.settings.cockpit.lists
        let known =
            lists.isEmpty
            ? "no lists are configured" : "the configured lists are \(lists.map(\.name).joined(separator: ", "))"
        guard let name = invocation.value("list") else {
            throw invocation.usageError("--deliver needs --list NAME, where NAME is a list in cockpit.lists; \(known)")
        }
        guard let list = lists.first(where: { $0.name == name }) else {
            throw invocation.usageError("--list: '\(name)' is not in cockpit.lists; \(known)")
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
        defer { runner.reportWarnings(to: printError) }
        do throws(TextFailure) {
            let table = try runner.download(HTTPRequest("/v1/customers.csv", parameters))
            let customers = max(0, try NamedList.rows(of: table) - 1)
            let destinations = try ListDelivery(list: list, table: table, customers: customers).run()
            printOut("\(customers.counted("customer")): \(destinations.joined(separator: ", "))\n")
            return ExitCode.success
        } catch {
            printError("rfmd query: \(error.text)\n")
            return ExitCode.failure
        }
    }

    /// Counts the rows of a CSV file. A line break inside a quoted field, such as a customer id, does not end a row.
    private static func rows(of table: ExportFile) throws(TextFailure) -> Int {
        var (rows, isQuoted) = (0, false)
        try table.forEachBlock { block in
            for byte in block {
                if byte == 0x22 { isQuoted.toggle() }
                if byte == 0x0A && !isQuoted { rows += 1 }
            }
        }
        return rows
    }
}
