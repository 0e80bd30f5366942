// Scans /proc for running daemons, senders and receivers, and finds their configuration files.
import Config
import Folders
import Glibc
import Model
import Options
import Processes
import Settings
import Setup
import TextIO

struct RunningService {
    /// `rfmd serve` counts as a daemon, and passes a reload on to its other services itself.
    enum Role: String {
        case daemon, sender, receiver

        /// The separate unit that runs this service.
        var unit: String { self == .daemon ? "rfmd" : self == .sender ? "rfmd-deliver" : "rfmd-receive" }
    }

    let process: pid_t
    let role: Role
    let isServe: Bool
    /// The path of the configuration, as the process was given it or has found it.
    private let path: String

    /// Succeeds only if the process is one of these services.
    init?(_ process: pid_t) {
        guard ProcessList.isRfmd(process) == true, let commandLine = Files.contents(of: "/proc/\(process)/cmdline")
        else { return nil }
        // The arguments are NUL-terminated, and the first is the program name.
        let arguments = commandLine.utf8.split(separator: 0, omittingEmptySubsequences: false).dropFirst().dropLast()
        guard
            case .run(let invocation) = CommandLineParser.parse(arguments.map { String(decoding: $0, as: UTF8.self) }),
            let role = ["run": Role.daemon, "serve": .daemon, "deliver": .sender, "receive": .receiver][
                invocation.command],
            invocation.operands.isEmpty || invocation.command == "serve"
        else { return nil }
        (self.process, self.role) = (process, role)
        let shops = ShopSearch(root: "/proc/\(process)/root", folder: "/proc/\(process)/cwd")
        path = invocation.value("config") ?? shops.path(for: invocation.command)
        isServe = invocation.command == "serve"
    }

    /// Returns the processes that would read the file at `path` on reload, sorted by process id.
    static func all(_ role: Role, reading path: String) -> [RunningService] {
        ProcessList.rfmd.compactMap(RunningService.init).filter { $0.role == role && $0.reads(path) }
    }

    /// Whether a daemon runs with this file or has left snapshots. Any other file may be a draft for another machine,
    /// whose brokers must not be contacted unasked.
    static func isInstalled(_ configuration: Configuration, at path: String) -> Bool {
        if !all(.daemon, reading: path).isEmpty { return true }
        return SnapshotFolders.hasSnapshots(in: configuration.settings.snapshots.folder.value)
    }

    /// Returns whether `file` is the process's configuration file. The configuration path is resolved against that
    /// process's root and working directory, because it may refer to a different file there, as in a container. Only
    /// the process's user and root may access those directories.
    func reads(_ file: String) -> Bool {
        isSameFile(file, "/proc/\(process)/\(path.hasPrefix("/") ? "root" : "cwd")/\(path)")
    }

    /// A path that the current process can use to open the configuration file, or nil if there is none.
    var configurationPath: String? {
        if reads(path) { return path }
        return resolvedPath("/proc/\(process)/cwd/\(path)")
    }
}
