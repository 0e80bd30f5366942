// Prompts the user at the terminal. Questions go to standard error, so that they never mix with a result.
import Glibc
import Model
import TextIO

struct Prompt {
    private let readLine: () -> String?
    private let write: (String) -> Void

    /// Returns nil if the session is not interactive. Standard error must be a terminal. Answers are read from standard
    /// input if it is also a terminal, or from the controlling terminal if standard input is a pipe or a file.
    init?() {
        guard isatty(STDERR_FILENO) == 1 else { return nil }
        if isatty(STDIN_FILENO) != 1 {
            var status = stat()
            guard fstat(STDIN_FILENO, &status) == 0, [S_IFIFO, S_IFREG].contains(status.st_mode & S_IFMT),
                tcgetpgrp(STDERR_FILENO) == getpgrp()
            else { return nil }
        }
        self.init(readLine: { Prompt.withTerminal(Prompt.line) }, write: { printError($0) })
    }

    init(readLine: @escaping () -> String?, write: @escaping (String) -> Void) {
        (self.readLine, self.write) = (readLine, write)
    }

    /// Repeats the question until the answer is valid. `check` returns nil for a valid answer, and an error message
    /// otherwise. An empty answer selects `suggestion`. Returns nil at end of input.
    func ask(_ question: String, suggestion: String?, check: (String) -> String?) -> String? {
        while true {
            show("\(question) \(suggestion.map { "[\($0)] " } ?? "")")
            guard let line = readLine() else {
                show("\n")
                return nil
            }
            let typed = String(line.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
            guard let answer = typed.isEmpty ? suggestion : typed else { continue }
            guard let problem = check(answer) else { return answer }
            show("\(problem)\n")
        }
    }

    /// Returns a prompt whose input ends if the first question gets no answer in time. A script may have a terminal too, as
    /// under `ssh -t`. Once somebody has answered, the prompt waits as long as it takes.
    func givingUp(afterSeconds seconds: Int32, andThen consequence: String) -> Prompt {
        var isAttended = false
        func patientLine() -> String? {
            isAttended = isAttended || Prompt.withTerminal { Prompt.hasLine($0, withinSeconds: seconds) }
            if isAttended { return readLine() }
            show("\nNobody has answered for \(seconds) seconds, so \(consequence).")
            return nil
        }
        return Prompt(readLine: patientLine, write: write)
    }

    /// Asks once, and does not show what is typed.
    func askInSecret(_ question: String) -> String? {
        Prompt.withoutEcho(on: STDERR_FILENO) {
            show("\(question) ")
            defer { show("\n") }
            return readLine()
        }
    }

    static func withoutEcho(on terminal: Int32, _ read: () -> String?) -> String? {
        var saved = termios()
        tcgetattr(terminal, &saved)
        var silent = saved
        silent.c_lflag &= ~tcflag_t(ECHO)
        tcsetattr(terminal, TCSAFLUSH, &silent)
        defer { tcsetattr(terminal, TCSAFLUSH, &saved) }
        return read()
    }

    /// Asks for yes or no. An empty answer selects `suggestion`, and the end of input means no.
    func agrees(_ question: String, suggestion: String = "no") -> Bool {
        let answer = ask("\(question) (yes/no)", suggestion: suggestion) {
            ["y", "yes", "n", "no"].contains($0.lowercased()) ? nil : "Answer yes or no."
        }
        return answer?.lowercased().hasPrefix("y") == true
    }

    /// Prints `text` without terminal control characters, because it may quote a file.
    func show(_ text: String) {
        write(
            String(String.UnicodeScalarView(text.unicodeScalars.map { $0 != "\n" && $0.isTerminalControl ? " " : $0 })))
    }

    /// Passes the descriptor from which answers are read, or -1 if the terminal is gone.
    private static func withTerminal<Result>(_ use: (Int32) -> Result) -> Result {
        if isatty(STDIN_FILENO) == 1 { return use(STDIN_FILENO) }
        let terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC)
        defer { close(terminal) }
        return use(terminal)
    }

    private static func hasLine(_ descriptor: Int32, withinSeconds seconds: Int32) -> Bool {
        var input = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        var ready: Int32
        repeat { ready = poll(&input, 1, seconds * 1_000) } while ready < 0 && errno == EINTR
        return ready > 0
    }

    /// Reads one byte at a time, so that type-ahead input is left for the next question.
    private static func line(from descriptor: Int32) -> String? {
        var bytes: [UInt8] = []
        var byte: UInt8 = 0
        while read(descriptor, &byte, 1) == 1 {
            if byte == UInt8(ascii: "\n") { return String(decoding: bytes, as: UTF8.self) }
            bytes.append(byte)
        }
        return nil
    }
}
