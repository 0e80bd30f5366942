// `rfmd query`, `rfmd explain` and `rfmd whatif` run customer queries from the command line.
import Codec
import Config
import Glibc
import HTTPServer
import Model
import Options
import Processes
import Queries
import TextIO

enum QueryCommand {
    /// Creates a query runner for the `--state` file, or for the daemon's state if no file is given.
    private static func makeRunner(_ invocation: Invocation) throws -> CustomerQueryRunner {
        guard let path = invocation.value("state") else { return try invocation.stateRunner().0 }
        return try invocation.runner(forState: path)
    }

    static func run(_ invocation: Invocation) throws -> Int32 {
        var formats = ["count", "csv", "json"].filter(invocation.flags.contains)
        let excel = invocation.value("excel")
        if excel != nil && !formats.contains("csv") { formats.append("excel") }
        if formats.count > 1 {
            throw invocation.usageError("--\(formats[0]) and --\(formats[1]) cannot be combined")
        }
        if let excel, excel != "comma" && excel != "point" {
            throw invocation.usageError("--excel: expected the decimal separator, comma or point, but found '\(excel)'")
        }
        if let limit = invocation.value("limit"), Int(limit).map({ $0 > 0 }) != true {
            throw invocation.usageError("--limit: '\(limit)' is not a positive integer")
        }
        if invocation.value("sum") != nil, let format = formats.first, format != "count" {
            printError("rfmd query: --\(format) prints only customers; use --count to print the sum\n")
        }
        var parameters: [String: String] = [:]
        parameters["where"] = invocation.operands.first
        for name in ["sort", "sum", "limit", "moved", "on", "from", "to", "excel"] {
            parameters[name] = invocation.value(name)
        }
        if invocation.flags.contains("offsets") {
            guard formats == ["json"], parameters.isEmpty else {
                throw invocation.usageError(
                    "--offsets needs --json, and cannot be combined with a rule, filter, sort order, limit or sum: it exports all customers, unsorted"
                )
            }
            parameters["offsets"] = "1"
        }
        // Request errors as plain text, whatever the format of the result.
        parameters["as"] = "text"
        var listToDeliver: NamedList?
        if invocation.value("list") != nil || invocation.flags.contains("deliver") {
            let configuration = try invocation.configuration(usesTopics: false)
            let list = try NamedList(invocation, configuration)
            list.fill(&parameters)
            if invocation.flags.contains("deliver") {
                try invocation.checkDelivery(configuration.settings)
                listToDeliver = list
            }
        }
        let runner = try self.makeRunner(invocation)
        var step = NextStep(
            "see the customers as a table",
            invocation.suggestedCommand(
                ["query"], keeping: ["config", "state", "list", "sort", "sum", "limit", "moved", "on", "from", "to"],
                operands: invocation.operands))
        let isTable = formats.isEmpty && listToDeliver == nil
        let code =
            listToDeliver?.deliver(parameters, from: runner)
            ?? send(invocation, to: runner) { () throws(TextFailure) -> Int32 in
                switch formats.first {
                case "count": return show(try runner.send(HTTPRequest("/v1/count.txt", parameters)))
                case "csv", "excel": return try export(HTTPRequest("/v1/customers.csv", parameters), from: runner)
                case "json": return try export(HTTPRequest("/v1/customers.ndjson", parameters), from: runner)
                default: break
                }
                parameters["limit"] = parameters["limit"] ?? "20"
                let table = try runner.send(HTTPRequest("/v1/customers.txt", parameters))
                guard table.status == 200 else { return show(table) }
                let count = try runner.send(HTTPRequest("/v1/count.txt", parameters))
                guard count.status == 200 else { return show(count) }
                let rows = table.text.split(separator: "\n").map {
                    $0.split(separator: "\t", omittingEmptySubsequences: false).map { String($0) }
                }
                for line in TextTable.lines(rows) { printOut(line + "\n") }
                let totals = count.text.split(separator: "\n").joined().split(separator: "\t")
                let sum = totals.count > 1 ? "; the sum of \(parameters["sum"] ?? "") is \(totals[1])" : ""
                let customers = Int(totals.first ?? "0") ?? 0
                printOut("\n\(customers.counted("customer"))\(sum)\n")
                step = stepAfterTable(invocation, ids: rows.dropFirst().compactMap(\.first))
                return ExitCode.success
            }
        guard code == ExitCode.success else { return code }
        if let time = runner.stateTime, time >= Limits.earliestTime, isTable || isatty(STDERR_FILENO) == 1 {
            printError("The results are as of \(CivilTime.text(time)), the end of the \(runner.stateKind).\n")
        }
        step.show(afterMachineOutput: !isTable)
        return code
    }

    /// Prints an export as it arrives, and returns the exit code.
    private static func export(_ request: HTTPRequest, from runner: CustomerQueryRunner) throws(TextFailure) -> Int32 {
        var advice = ""
        do {
            let response = try runner.send(request) { part in
                advice = "\nThe export is incomplete. Discard the output."
                printOut(bytes: part)
                return !hasOutputFailed
            }
            return show(response)
        } catch { throw TextFailure(text: error.text + advice) }
    }

    private static func stepAfterTable(_ invocation: Invocation, ids: [String]) -> NextStep {
        // The table shows a control character as a space, so a cell that contains a space may not be the exact id.
        guard let id = ids.first(where: { !$0.contains(" ") }) ?? ids.first else { return invocation.topCustomersStep }
        return NextStep(
            "see why a customer is in their segment",
            invocation.suggestedCommand(["explain"], keeping: ["config", "state"], operands: [id]))
    }

    /// Runs `requests`, then prints any error and the runner's warnings. Returns the exit code.
    private static func send(
        _ invocation: Invocation, to runner: CustomerQueryRunner, _ requests: () throws(TextFailure) -> Int32
    ) -> Int32 {
        defer { runner.reportWarnings(to: printError) }
        do { return try requests() } catch { return invocation.failure(error.text).code }
    }

    static func explain(_ invocation: Invocation) throws -> Int32 {
        let runner = try self.makeRunner(invocation)
        let isJSON = invocation.flags.contains("json")
        // Pass the id as a parameter, because an id such as gid://shop/Customer/17 would lose a slash in the URL path.
        var parameters = ["id": invocation.operands[0]]
        if !isJSON { parameters["as"] = "text" }
        var step: NextStep?
        let code = send(invocation, to: runner) { () throws(TextFailure) -> Int32 in
            let response = try runner.send(HTTPRequest("/v1/customer", parameters))
            if response.status == 200 { step = invocation.topCustomersStep }
            if response.status == 404 {
                let search =
                    invocation.operands[0].contains("@")
                    ? "this command takes only ids, so search for the address in the cockpit, or " : ""
                step = NextStep("\(search)see what the customer ids look like", invocation.topCustomersStep.command)
            }
            return show(response, newLine: isJSON)
        }
        step?.show(afterMachineOutput: isJSON)
        return code
    }

    static func whatIf(_ invocation: Invocation) throws -> Int32 {
        // The new configuration may refer to files next to it, so load it here and send the compiled rules version.
        let candidate = invocation.addingEdits(to: try Configuration.load(invocation.operands[0], usesTopics: false))
        let runner = try self.makeRunner(invocation)
        let isJSON = invocation.flags.contains("json")
        let code = send(invocation, to: runner) { () throws(TextFailure) -> Int32 in
            let request = HTTPRequest(
                "/v1/whatif", isJSON ? [:] : ["as": "text"], post: candidate.version.encoded)
            let response = try runner.send(request)
            if isJSON || response.status != 200 { return show(response, newLine: isJSON) }
            let lines = response.text.split(separator: "\n").map { $0.split(separator: "\t").map { String($0) } }
            // A line with several cells is a table row that counts the customers who change segment. The model note,
            // the summary and the playbook lines have one cell each.
            let (moves, sentences) = (lines.filter { $0.count > 1 }, lines.filter { $0.count == 1 }.joined())
            for line in TextTable.lines(moves) + sentences { printOut(line + "\n") }
            return ExitCode.success
        }
        if code == ExitCode.success { stepAfterWhatIf(invocation).show(afterMachineOutput: isJSON) }
        return code
    }

    private static func stepAfterWhatIf(_ invocation: Invocation) -> NextStep {
        let (candidate, running) = (invocation.operands[0], invocation.configPath)
        if invocation.value("state") != nil {
            return NextStep(
                "test the new rules against the shop's order history",
                invocation.suggestedCommand(["backtest", "--config", candidate], keeping: ["state"]))
        }
        return NextStep(
            isSameFile(candidate, running)
                ? "apply the change" : "save the new configuration as \(running), and apply it",
            invocation.suggestedCommand(["reload"]))
    }

    /// Prints a response's result or error, and returns the exit code.
    private static func show(_ response: CockpitClient.Response, newLine: Bool = false) -> Int32 {
        if response.status == 200 {
            printOut(response.text + (newLine ? "\n" : ""))
            return ExitCode.success
        }
        printError(response.text)
        return response.status == 422 || response.status == 400 ? ExitCode.usage : ExitCode.failure
    }
}
