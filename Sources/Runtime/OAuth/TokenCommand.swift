// Gets a token from the command that the configuration names. The command runs without a shell, and never with more
// rights than whoever can change that file.
import Glibc
import Model
import Processes
import Threads

package struct TokenCommand: TokenSource {
    private let words: [String]
    private let timeoutMilliseconds: Int64
    /// The configuration and its folders as they were when the file was loaded. Whoever can change one can name a command.
    private let file: stat?
    private let folders: [stat]

    package let title = "the command of kafka.token"
    package let longestPause = Int64.max
    package var settings: [String] { ["command"] + words }

    /// If the configuration is a link, `folders` has its own folder and its target's.
    package init(_ words: [String], namedBy file: String, in folders: [String], timeoutMilliseconds: Int64 = 30_000) {
        func status(of path: String) -> stat? {
            var status = stat()
            return stat(path, &status) == 0 ? status : nil
        }
        (self.words, self.timeoutMilliseconds) = (words, timeoutMilliseconds)
        (self.file, self.folders) = (status(of: file), folders.compactMap(status))
    }

    package func fetch() throws(TextFailure) -> BearerToken {
        let startedAt = TrustedClock.systemClocks().real
        return try BearerToken(parsing: String(decoding: try output(), as: UTF8.self), issuedAt: startedAt)
    }

    /// Returns the command line that runs the command as the configuration's owner. A service trusts root's file, and
    /// runs the command as itself.
    private func commandLine() throws(TextFailure) -> [String] {
        let others = ([file].compactMap(\.self) + folders).filter { $0.st_uid != 0 && $0.st_uid != getuid() }
        if isOpenToOthers(runningAsRoot: getuid() == 0 && others.isEmpty) {
            throw TextFailure(
                text: "it is not run, because other users may change the configuration or its folder: "
                    + "use chmod go-w, and restart rfmd")
        }
        guard let owner = others.first else { return words }
        guard getuid() == 0, others.allSatisfy({ $0.st_uid == owner.st_uid }) else {
            throw TextFailure(
                text: "it is not run, because the configuration or its folder belongs to another user: "
                    + "give both to root or to the user that runs rfmd, and restart rfmd")
        }
        let account = getpwuid(owner.st_uid)?.pointee
        let groups =
            account.map { ["--regid=\($0.pw_gid)", "--init-groups"] } ?? ["--regid=\(owner.st_gid)", "--clear-groups"]
        let home = account.map { String(cString: $0.pw_dir) } ?? "/"
        return ["/usr/bin/env", "HOME=\(home)", "/usr/bin/setpriv", "--reuid=\(owner.st_uid)"] + groups + ["--"] + words
    }

    /// A group may share the file or its folder, as with umask 002, but must not become root through it. Nor does root
    /// trust a file that has gone since it was read.
    private func isOpenToOthers(runningAsRoot: Bool) -> Bool {
        guard let file else { return runningAsRoot }
        guard runningAsRoot else { return file.st_mode & S_IWOTH != 0 }
        let replaceable = [file] + folders.filter { $0.st_mode & S_ISVTX == 0 }
        return replaceable.contains { $0.st_mode & ($0.st_gid == 0 ? S_IWOTH : S_IWGRP | S_IWOTH) != 0 }
    }

    private func output() throws(TextFailure) -> [UInt8] {
        let line = try commandLine()
        let nothing = open("/dev/null", O_RDWR | O_CLOEXEC)
        defer { close(nothing) }
        let (reading, writing) = try Spawn.pipe()
        defer { for end in [reading, writing] { close(end) } }
        _ = fcntl(reading, F_SETFL, O_NONBLOCK)
        // Its errors may quote a key or the token, so only a person at a terminal gets to see them.
        let errors = ProcessSetup.mayPrintSecrets ? STDERR_FILENO : nothing
        let process = try Spawn.start(line[0], line, streams: [nothing, writing, errors], isOwnGroup: true)
        let deadline = TrustedClock.monotonic() + timeoutMilliseconds
        var (output, block, status) = ([UInt8](), [UInt8](repeating: 0, count: Limits.secretBytes), Int32(0))
        // The end of the output would come too late, because a helper that the command leaves running keeps it open.
        var hasEnded = false
        while !hasEnded {
            usleep(10_000)
            hasEnded = waitpid(process, &status, WNOHANG) != 0
            let count = read(reading, &block, Limits.secretBytes)
            output += block.prefix(max(count, 0))
            guard output.count > Limits.secretBytes || !hasEnded && TrustedClock.monotonic() >= deadline else {
                continue
            }
            if !hasEnded {
                kill(-process, SIGKILL)
                _ = Spawn.wait(for: process)
            }
            let isTooLong = output.count > Limits.secretBytes
            throw TextFailure(
                text: isTooLong
                    ? "its output is too long for a token" : "it was ended after \(timeoutMilliseconds / 1_000) s")
        }
        if status == 0 { return output }
        let ending =
            status & 0x7F == 0 ? "it has exited with \(status >> 8)" : "it was ended by signal \(status & 0x7F)"
        throw TextFailure(text: ending + (errors == nothing ? "; run it in a terminal to see why" : ""))
    }
}
