// `rfmd status` and `rfmd top` fetch the status of the running daemon from the address in `http.listen`. If the
// daemon has refused to continue, they show its reason and the repair instead. With the key `services`, the status also
// shows the rest of the group, even on a machine without a daemon.
import Config
import Folders
import Glibc
import HTTPServer
import Hosting
import LocalLog
import Model
import Options
import Processes
import Reporting
import Settings
import TextIO
import Threads
import Topics

struct StatusCommand {
    private let address: ListenAddress
    private let settings: Settings
    private let installation: Installation
    private var url: String { "http://\(address.text(port: address.port))" }

    static func run(_ invocation: Invocation) throws {
        // A user who only checks the status does not need permission to read the Kafka password.
        let configuration = try invocation.configuration(usesTopics: false)
        let note = RefusalNote(configuration.settings).text
        // A daemon that systemd keeps restarting responds for a moment, and then refuses again.
        defer { printError(note ?? "") }
        do throws(TextFailure) {
            if try show(configuration, invocation) { return }
        } catch {
            guard invocation.command == "status", let health = groupHealth(configuration, invocation) else {
                if note != nil { throw CommandExit(code: ExitCode.failure) }
                if invocation.command != "status" || configuration.settings.group == nil { throw error }
                throw TextFailure(text: "\(error.text). Nor can the group's health be read from Kafka")
            }
            let isDaemonMissed =
                note != nil || health.group?.runningDaemons.isEmpty != false
                || health.group?.daemons.contains { $0.instance == configuration.instance } == true
            showGroup(health, invocation, isDaemonMissed: isDaemonMissed)
            if isDaemonMissed && note == nil { throw error }
            if !isDaemonMissed && (health.isWell || !invocation.flags.contains("check")) { return }
        }
        throw CommandExit(code: ExitCode.failure)
    }

    /// Learns of the group from another service on this machine, or else from the brokers. Nil if neither works.
    static func groupHealth(_ configuration: Configuration, _ invocation: Invocation) -> ShopHealth? {
        guard configuration.settings.group != nil else { return nil }
        let board = StatusBoard(hasAllServices: false)
        if case let health = board.health(configuration.settings), health.group != nil { return health }
        guard let complete = try? Configuration.load(invocation.configPath),
            BrokerProbe.failure(complete.settings.kafka.bootstrap) == nil,
            let group = try? GroupHealth(reading: complete), !group.members.isEmpty
        else { return nil }
        return board.health(configuration.settings, group: group)
    }

    private static func showGroup(_ health: ShopHealth, _ invocation: Invocation, isDaemonMissed: Bool) {
        let problems = health.problems.map(\.line)
        guard invocation.flags.contains("json") else {
            let head =
                [isDaemonMissed ? "no daemon responds on this machine" : "the daemons run on other machines"]
                + (health.isWell && !isDaemonMissed ? ["ready"] : [])
            let lines = head + problems.map { "problem: \($0)" } + [""] + (health.group?.lines ?? [])
            return printOut(lines.joined(separator: "\n") + "\n")
        }
        let bytes = JSONWriter.encoded { json in
            json.bool("ready", health.areDaemonsReady && !isDaemonMissed)
            json.strings("problems", problems)
            health.group?.write(to: json)
        }
        printOut(String(decoding: bytes, as: UTF8.self) + "\n")
    }

    /// Returns whether the daemon is running and, with --check, whether all is well.
    private static func show(_ configuration: Configuration, _ invocation: Invocation) throws(TextFailure) -> Bool {
        let path = invocation.configPath
        guard let listen = configuration.settings.listen, let address = ListenAddress(listen.value) else {
            throw TextFailure(
                text:
                    "\(path) does not set the daemon's HTTP address. Add http: { listen: \"127.0.0.1:9469\" } to it, and restart rfmd"
            )
        }
        if address.port == 0 {
            throw TextFailure(
                text:
                    "http.listen uses port 0, so the port changes on every start. Set a fixed port such as 9469, and restart rfmd"
            )
        }
        let installation = invocation.installation(configuration.settings)
        // Another shop may have taken the port.
        if let log = configuration.localLog(), log.isStopped {
            let check = installation.unit.map { " ('systemctl status \($0)' may say why)" } ?? ""
            throw TextFailure(
                text: "rfmd is not running on \(log.folder)\(check). To start it, run: "
                    + invocation.startCommand(configuration.settings))
        }
        let command = StatusCommand(address: address, settings: configuration.settings, installation: installation)
        if invocation.command == "top" {
            try command.top()
            return true
        }
        let status = try command.fetch()
        let isJSON = invocation.flags.contains("json")
        printOut(isJSON ? status.json : status.text(at: command.url, rows: .max))
        // A running sender knows better than the file, which a reload may have rejected.
        let sender = try? StatusBoard(hasAllServices: false).status(of: .sender, at: command.settings.deliver.listen)
        if sender?.problems.contains(where: { $0.kind == .messagesOrphaned }) != false {
            configuration.printOrphanWarnings()
        }
        // The note that follows names the repair, if there is one.
        if status.isDaemonStopped && RefusalNote(configuration.settings).text != nil { return false }
        command.nextStep(status, invocation).show(afterMachineOutput: isJSON)
        return !status.isDaemonStopped && (status.health.isWell || !invocation.flags.contains("check"))
    }

    private func nextStep(_ status: DaemonStatus, _ invocation: Invocation) -> NextStep {
        if status.lacksTopic {
            // Only a start checks the topics, and looks for what has survived.
            return NextStep(
                "a topic is missing: stop the daemon and start it again, and it names the repair",
                invocation.startCommand(settings, verb: "restart"))
        }
        if status.hasStoppedService {
            return NextStep("fix the cause, and start the service again", invocation.suggestedCommand(["reload"]))
        }
        if status.health.problems.contains(where: { $0.kind == .pullFailed }) {
            return NextStep("fix what stops the pull, and try it again", invocation.suggestedCommand(["reload"]))
        }
        return status.hasDeadLetters
            ? NextStep("see why records were rejected", invocation.suggestedCommand(["dlq", "list"]))
            : NextStep("watch the daemon", invocation.suggestedCommand(["top"]))
    }

    /// The timeout of one HTTP request, in milliseconds.
    private static let timeoutMilliseconds = 5_000

    private func fetch() throws(TextFailure) -> DaemonStatus {
        do throws(TextFailure) {
            let metrics = try fetch("/metrics")
            var status = DaemonStatus(
                scrapedAt: Double(TrustedClock.monotonic()) / 1_000, metrics: metrics,
                readiness: try fetch("/readyz?verbose"), terms: settings.terms)
            status.installation = installation
            status.health = StatusBoard(hasAllServices: false).health(settings)
            // While its daemon is not running, `rfmd serve` answers without metrics.
            guard metrics.contains("rfmd_build_info") || status.isDaemonStopped else {
                throw TextFailure(text: "the server at this address is not rfmd")
            }
            return status
        } catch {
            let check = installation == .serve ? "rfmd serve" : "systemctl status \(installation.unit ?? "rfmd")"
            throw TextFailure(
                text:
                    "cannot reach the daemon at \(url): \(error.text). Is it running (\(check)), and was it restarted after "
                    + "http.listen was set? If it has refused to start, root or its own user sees the reason here")
        }
    }

    private func fetch(_ path: String) throws(TextFailure) -> String {
        try address.fetch(path, timeoutMilliseconds: StatusCommand.timeoutMilliseconds)
    }

    // MARK: rfmd top

    private func top() throws(TextFailure) {
        guard isatty(STDOUT_FILENO) == 1 else {
            throw TextFailure(
                text:
                    "needs a terminal; use 'rfmd status' to print the status once, or 'rfmd status --json' in scripts")
        }
        var previous = try fetch()
        let signals = StopSignals()
        let screen = Screen()
        defer { screen.close() }
        screen.show(previous.text(at: url, rows: screen.rows(beside: previous)))
        while !screen.waitForQuit(milliseconds: 1_000, signals) {
            do throws(TextFailure) {
                let status = try fetch()
                screen.show(status.text(at: url, since: previous, rows: screen.rows(beside: status)))
                previous = status
            } catch { screen.show("\(error.text)\n\nRetrying every second. Press q to quit.\n") }
            if hasOutputFailed { break }
        }
    }
}

/// A full-screen view on the terminal's alternate screen. Closing it restores the previous contents.
private final class Screen {
    private var saved = termios()
    private let hasKeyboard: Bool

    init() {
        hasKeyboard = isatty(STDIN_FILENO) == 1 && tcgetattr(STDIN_FILENO, &saved) == 0
        if hasKeyboard {
            // Deliver key presses without waiting for Enter, and do not echo them.
            var rawMode = saved
            rawMode.c_lflag &= ~tcflag_t(ICANON | ECHO)
            tcsetattr(STDIN_FILENO, TCSANOW, &rawMode)
        }
        printOut("\u{1B}[?1049h\u{1B}[?25l")
    }

    func close() {
        printOut("\u{1B}[?25h\u{1B}[?1049l")
        if hasKeyboard { tcsetattr(STDIN_FILENO, TCSANOW, &saved) }
    }

    private var size: winsize {
        var size = winsize()
        _ = ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size)
        return size
    }

    /// The number of rows left for the shard table, which appears below the summary and the instances.
    func rows(beside status: DaemonStatus) -> Int {
        size.ws_row == 0 ? 12 : max(1, Int(size.ws_row) - 19 - (status.health.group.map { $0.lines.count + 1 } ?? 0))
    }

    /// Redraws the screen. Text that does not fit is cut off, so that the screen does not scroll.
    func show(_ text: String) {
        let size = size
        let (height, width) = (size.ws_row == 0 ? 40 : Int(size.ws_row), size.ws_col == 0 ? 200 : Int(size.ws_col))
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).prefix(height - 1)
        printOut("\u{1B}[H" + lines.map { "\($0.prefix(width))\u{1B}[K" }.joined(separator: "\r\n") + "\u{1B}[J")
    }

    /// Waits for up to `milliseconds`. Returns true if the user pressed q or Ctrl-C, or a stop signal arrived.
    func waitForQuit(milliseconds: Int64, _ signals: StopSignals) -> Bool {
        let until = TrustedClock.monotonic() + milliseconds
        while TrustedClock.monotonic() < until {
            if signals.wait(milliseconds: 50) { return true }
            var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
            guard hasKeyboard, poll(&input, 1, 0) > 0 else { continue }
            var key: UInt8 = 0
            if read(STDIN_FILENO, &key, 1) != 1 || key == UInt8(ascii: "q") || key == UInt8(ascii: "Q") { return true }
        }
        return false
    }
}
