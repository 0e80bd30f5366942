// `rfmd report` writes or mails the monthly report. It computes the report from order files, or fetches it from the
// running cockpit, which is rfmd's web UI and query server.
import Cockpit
import Config
import Glibc
import HTTPServer
import Model
import Offline
import Options
import Processes
import Queries
import Settings
import TextIO

struct ReportCommand {
    private let invocation: Invocation
    private var isDelivering: Bool { invocation.flags.contains("deliver") }
    private var inputFiles: [String] {
        let mapped = invocation.all("input").compactMap { input in
            input.firstIndex(of: "=").map { String(input[$0...].dropFirst()) }
        }
        return invocation.operands + mapped + invocation.customerFiles
    }

    static func run(_ invocation: Invocation) throws {
        try ReportCommand(invocation: invocation).run()
    }

    private func run() throws {
        try checkOptions()
        let path = invocation.value("output")
        let file = try path.flatMap { path in
            path == "-" ? nil : try AtomicFile(path, option: "--output", inputs: inputFiles + [invocation.configPath])
        }
        let (response, settings) = try inputFiles.isEmpty ? fromCockpit() : fromFiles()
        if response.status == 400 { throw invocation.usageError(response.analysisFailure.text) }
        guard response.status == 200 else { throw response.analysisFailure }
        let report = ReportFile(html: response.body)
        if isDelivering, let caveat = response.caveats.first {
            throw TextFailure(text: "\(caveat); the report was not mailed, so try again later")
        }
        for caveat in response.caveats { printError("rfmd report: \(caveat)\n") }
        if let file, let path {
            try write(report, to: file, path)
        } else if path == "-" || !isDelivering && isatty(STDOUT_FILENO) != 1 {
            printOut(response.text)
        } else if !isDelivering {
            try write(report, to: try AtomicFile(report.name), report.name)
        }
        guard isDelivering else { return }
        let recipients = settings.mail.map(\.value)
        try Sendmail.send(to: recipients) { $0.buffer.append(contentsOf: report.mail(to: recipients)) }
        printError("Mailed \(report.name) to \(recipients.count.counted("recipient")).\n")
    }

    /// Checks the options before any data is read, because reading files can take minutes.
    private func checkOptions() throws {
        if let month = invocation.value("month"),
            month.utf8.count != 7 || CivilTime.parse(month + "-01T00:00:00Z") == nil
        {
            throw invocation.usageError("--month cannot be '\(month)': expected a month such as 2026-11")
        }
        if let language = invocation.value("lang"), !["en", "zh", "zh-CN"].contains(language) {
            throw invocation.usageError("--lang cannot be '\(language)': expected en or zh")
        }
        let fileOptions = invocation.givenOptions.subtracting(["config", "month", "lang", "output", "deliver"])
        if inputFiles.isEmpty, let option = fileOptions.min() {
            throw invocation.usageError("--\(option) applies only when reading files, but no FILE was given")
        }
    }

    private func request(_ settings: ReportSettings) throws -> HTTPRequest {
        if isDelivering && settings.mail.isEmpty {
            throw invocation.failure(
                "--deliver needs recipients: set cockpit.report.mail in the configuration", code: ExitCode.configuration
            )
        }
        var parameters = ["lang": invocation.value("lang") ?? settings.language.rawValue, "as": "text"]
        parameters["month"] = invocation.value("month")
        return HTTPRequest("/v1/report", parameters)
    }

    /// Fetches the report from the running cockpit. There is no fallback to the daemon's state, because only the
    /// cockpit has the history and the campaigns.
    private func fromCockpit() throws -> (CockpitClient.Response, ReportSettings) {
        let configuration = try invocation.configuration(usesTopics: false)
        let request = try request(configuration.settings.cockpit.report)
        if isDelivering { try invocation.checkDelivery(configuration.settings) }
        let response = try CockpitClient(configuration).send(request)
        return (response, configuration.settings.cockpit.report)
    }

    private func fromFiles() throws -> (CockpitClient.Response, ReportSettings) {
        if let backup = try BackedUpShop(among: inputFiles, invocation) {
            let settings = backup.configuration?.settings.cockpit.report ?? ReportSettings()
            return (try CustomerQueryRunner(backup).send(request(settings)), settings)
        }
        var files = try ExploredFiles(invocation, asking: Prompt())
        let (configuration, request) = (files.configuration, try request(files.configuration.settings.cockpit.report))
        printError(files.report)
        let shop = try ExploredShop(files.takeEvents(), configuration, until: files.end, .terminal)
        printError(shop.report)
        var options = Cockpit.Options()
        options.fitHorizon = configuration.fitHorizon
        options.shopName = files.shopName
        let response = try shop.cockpit(options).handle(request)
        guard case .whole(let body) = response.body else { preconditionFailure("the report is not streamed") }
        return (.init(status: Int(response.status), body: body, caveats: []), configuration.settings.cockpit.report)
    }

    private func write(_ report: ReportFile, to file: AtomicFile, _ path: String) throws(TextFailure) {
        try file.write { $0.buffer.append(contentsOf: report.html) }
        printError("Wrote \(path). Open it in a browser to read or print it.\n")
    }
}
