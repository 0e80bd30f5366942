// Finds this machine's daemons (`rfmd run`) and senders (`rfmd deliver`) in /proc, and the configuration file of each.
import Glibc
import Options

struct RunningService {
    enum Role: String { case daemon, sender }

    let process: pid_t
    let role: Role
    /// The path of the configuration, as given on the process's command line.
    private let path: String

    /// Returns nil unless the process is `rfmd run` or `rfmd deliver`. Its executable must be named rfmd, or have the
    /// same name as this process's executable.
    init?(_ process: pid_t) {
        guard let name = MemoryLimit.contents(of: "/proc/\(process)/comm"),
            name == "rfmd\n" || name == MemoryLimit.contents(of: "/proc/self/comm"),
            let commandLine = MemoryLimit.contents(of: "/proc/\(process)/cmdline")
        else { return nil }
        // Each argument ends with a zero byte, and the first is the program.
        let arguments = commandLine.utf8.split(separator: 0, omittingEmptySubsequences: false).dropFirst().dropLast()
        guard
            case .run(let invocation) = CommandLineParser.parse(arguments.map { String(decoding: $0, as: UTF8.self) }),
            invocation.command == "run" || invocation.command == "deliver" && invocation.operands.isEmpty
        else { return nil }
        role = invocation.command == "run" ? .daemon : .sender
        (self.process, path) = (process, invocation.configPath)
    }

    /// Returns the processes that a reload would make read the file at `path`, in the order of their process ids.
    static func all(_ role: Role, reading path: String) -> [RunningService] {
        guard let folder = opendir("/proc") else { return [] }
        defer { closedir(folder) }
        var found: [RunningService] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if let service = pid_t(name).flatMap(RunningService.init), service.role == role, service.reads(path) {
                found.append(service)
            }
        }
        return found.sorted { $0.process < $1.process }
    }

    /// Returns whether the process's configuration is the file at `file`. Its path is resolved in its own root and
    /// working directory, because the same path may name another file there, as in a container. Only the process's user
    /// and root may access those directories.
    func reads(_ file: String) -> Bool {
        isSameFile(file, "/proc/\(process)/\(path.hasPrefix("/") ? "root" : "cwd")/\(path)")
    }

    /// A path by which this process can open the configuration, or nil if there is none.
    var configurationPath: String? {
        if reads(path) { return path }
        guard let resolved = realpath("/proc/\(process)/cwd/\(path)", nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}

/// Returns whether both paths lead to the same existing file.
func isSameFile(_ one: String, _ other: String) -> Bool {
    var (first, second) = (stat(), stat())
    return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev
        && first.st_ino == second.st_ino
}
