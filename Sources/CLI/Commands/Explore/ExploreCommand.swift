// `rfmd explore` shows a shop's exports or event files in the cockpit (rfmd's web UI). It needs no broker and writes no
// files.
import Cockpit
import Codec
import Config
import Glibc
import Model
import Offline
import Options
import Processes
import Queries
import Settings
import TextIO

enum ExploreCommand {
    static func run(_ invocation: Invocation) throws -> Int32 {
        // There is nothing to save or clean up, so a signal can end the process at any time.
        var emptyMask = sigset_t()
        sigemptyset(&emptyMask)
        pthread_sigmask(SIG_SETMASK, &emptyMask, nil)
        let server = try PageServer(invocation)
        if let backup = try BackedUpShop(among: invocation.operands, invocation) {
            return serve(backup.cockpit, on: server, backup.summary, next: nil)
        }
        var files = try ExploredFiles(invocation, asking: Prompt())
        printOut(files.report)
        let shop = try ExploredShop(files.takeEvents(), files.configuration, until: files.end, .terminal)
        var options = Cockpit.Options(
            customerLink: files.configuration.settings.cockpit.customerLink?.value,
            followUp: files.configuration.settings.cockpit.followUp?.value)
        options.fitHorizon = files.configuration.fitHorizon
        options.shopName = files.shopName
        options.source = .files(
            names: files.names, until: shop.time, report: files.report + shop.report, reading: files.reading)
        options.guestSales = { [sales = files.guestSales] in sales }
        let zoneHint = files.locale.isZoneChosen ? "" : "If the shop is in another time zone, add --zone\n"
        let cockpit = try shop.cockpit(options, files.configuration.campaigns)
        return serve(cockpit, on: server, shop.report + zoneHint, next: nextStep(invocation, files))
    }

    private static func serve(_ cockpit: Cockpit, on server: PageServer, _ report: String, next: String?) -> Int32 {
        server.serve(cockpit)
        // From here on, a signal is the normal way to stop.
        for number in [SIGINT, SIGTERM] { signal(number) { _ in _exit(ExitCode.success) } }
        printOut(report + "\nOpen the cockpit: \(server.link)\nPress Ctrl-C to stop.\n")
        if hasOutputFailed { return ExitCode.failure }
        if let next { NextStep.print(next) }
        while true { withExtendedLifetime(server) { _ = pause() } }
    }

    private static func nextStep(_ invocation: Invocation, _ files: ExploredFiles) -> String {
        let settings = files.configuration.settings
        let config = "--config \(ShellText.word(invocation.value("config") ?? OptionTable.defaultServeConfig))"
        var commands: [String] = []
        // Without a configuration, `rfmd serve` asks for the rates itself.
        if invocation.value("config") != nil && !files.locale.rates.isEmpty {
            let rates = files.locale.rates.map { "\($0): \"\($1)\"" }.joined(separator: ", ")
            commands.append("# In the configuration's money section, add: rates: { \(rates) }")
        }
        if invocation.value("config") != nil && settings.address.isEmpty {
            commands.append("# In the configuration, set data and inputs (docs/reference/configuration.md).")
        }
        commands +=
            settings.kafka.bootstrap.isEmpty ? serveCommands(invocation, files, config) : kafkaCommands(files, config)
        return "keep these customers up to date, and receive their events:\n"
            + commands.map { "  \($0)" }.joined(separator: "\n")
    }

    private static func serveCommands(_ invocation: Invocation, _ files: ExploredFiles, _ config: String) -> [String] {
        let (version, isNewShop) = (files.configuration.version, invocation.value("config") == nil)
        var words = [NextStep.program, "serve"] + (isNewShop ? [] : [config])
        if let arguments = files.importArguments {
            words.append(arguments)
        } else if isNewShop {
            words.append("--currency \(version.money.currency)")
            if files.locale.isZoneChosen { words.append("--zone \(ShellText.word(version.zone.name))") }
        }
        let serve = words.joined(separator: " ")
        guard files.hasEventFiles else { return [serve] }
        return [
            "\(serve)    \(keepsRunning)",
            "\(NextStep.program) topic append \(isNewShop ? ShopSetup.input : "INPUT") \(config) < EVENT_FILE",
        ]
    }

    private static func kafkaCommands(_ files: ExploredFiles, _ config: String) -> [String] {
        var commands = ["\(NextStep.program) run \(config)    \(keepsRunning)"]
        if files.hasEventFiles {
            commands.append(
                "# Produce the event files to the topic, keyed by customer id (docs/orders/topics.md).")
        }
        if let arguments = files.importArguments {
            commands.append("\(NextStep.program) import \(arguments) \(config) --send --fit")
        }
        return commands + ["\(NextStep.program) cockpit \(config)"]
    }

    private static let keepsRunning = "# keeps running: continue in another terminal"
}
