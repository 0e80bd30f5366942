// Waits synchronously for SIGTERM, SIGINT and SIGHUP, and ignores the signals that rfmd does not use.
import Glibc
import TextIO

package struct StopSignals {
    private var set = sigset_t()
    private let onHangup: ((pid_t) -> Void)?
    /// The action for a SIGHUP that does not come from `rfmd reload`.
    private let defaultHangupAction: HangupAction

    private enum HangupAction { case ignore, stop, reload }

    /// Blocks the signals in this thread and in all threads that it starts, so that only `wait` receives them.
    ///
    /// A SIGHUP from `rfmd reload` is always a reload request, and is passed to `onHangup`. So is any other SIGHUP if
    /// `onHangup` is set and the process has no terminal, as in a service. In all other cases, SIGHUP means that the
    /// terminal was closed, and the process stops unless it runs under `nohup`.
    package init(onHangup: ((pid_t) -> Void)? = nil) {
        self.onHangup = onHangup
        let isService = onHangup != nil && !StopSignals.hasTerminal
        defaultHangupAction = isService ? .reload : StopSignals.isIgnored(SIGHUP) ? .ignore : .stop
        sigemptyset(&set)
        // A blocked signal is received even if its disposition is to ignore it.
        for number in [SIGTERM, SIGINT, SIGHUP] { sigaddset(&set, number) }
        pthread_sigmask(SIG_BLOCK, &set, nil)
        for number in StopSignals.ignoredSignals where StopSignals.hasNoHandler(number) { signal(number, SIG_IGN) }
    }

    /// The signals to ignore. By default each of them terminates a process, and some tools send one to every daemon,
    /// for example to have log files reopened. SIGQUIT is not ignored, because it is sent to terminate a process with a
    /// core dump.
    private static var ignoredSignals: [Int32] {
        [SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGPWR, SIGSTKFLT, SIGXFSZ]
            + (__libc_current_sigrtmin()...__libc_current_sigrtmax())
    }

    /// Returns whether another rfmd process has set up its signal handling. Until then, SIGHUP would terminate it. This
    /// is detected by checking whether the process ignores SIGPWR. Checking its signal mask would not work, because
    /// /proc does not show a signal as blocked while the process is waiting for it.
    package static func areHandled(by process: pid_t) -> Bool {
        let line = Files.contents(of: "/proc/\(process)/status")?.firstMatch(of: /SigIgn:\s*([0-9a-f]+)/)
        let ignored = line.flatMap { UInt64($0.1, radix: 16) } ?? 0
        return ignored & (1 << UInt64(SIGPWR - 1)) != 0
    }

    /// Whether the process runs in a terminal. A systemd service does not count, even if its output goes to a terminal.
    private static var hasTerminal: Bool {
        if ProcessSetup.isSystemdService { return false }
        let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
        if terminal >= 0 { close(terminal) }
        return terminal >= 0
    }

    private static func isIgnored(_ number: Int32) -> Bool { address(ofHandler: number) == 1 }

    /// Returns whether the signal has its default action. A preloaded profiler may have installed its own handler.
    private static func hasNoHandler(_ number: Int32) -> Bool { address(ofHandler: number) == 0 }

    /// Returns the address of the signal's handler, where 0 is SIG_DFL and 1 is SIG_IGN.
    private static func address(ofHandler number: Int32) -> Int {
        var action = sigaction()
        sigaction(number, nil, &action)
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
    }

    /// Waits for a signal. Returns true if a stop signal arrived within the timeout.
    package func wait(milliseconds: Int) -> Bool {
        var set = set
        var time = timespec(tv_sec: milliseconds / 1_000, tv_nsec: milliseconds % 1_000 * 1_000_000)
        var info = siginfo_t()
        let number = sigtimedwait(&set, &info, &time)
        guard number == SIGHUP else { return number > 0 }
        let action = info.si_code == SI_QUEUE ? .reload : defaultHangupAction
        if action == .reload { onHangup?(info._sifields._kill.si_pid) }
        return action == .stop
    }
}
