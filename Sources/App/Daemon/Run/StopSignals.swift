// SIGTERM, SIGINT and SIGHUP as something to wait for; signals that mean nothing here change nothing.
import Glibc

struct StopSignals {
    private var set = sigset_t()
    private let onHangup: ((pid_t) -> Void)?
    /// What a hangup means that does not come from `rfmd reload`.
    private let plainHangup: Meaning

    private enum Meaning { case nothing, stop, reload }

    /// Blocks them in this thread and all that it makes: they are heard by `wait` only. A hangup is the end of the terminal in which the process was
    /// started, and stops it, too, but not under `nohup`. Of what runs in none, as a service, it is the wish of another process, which `onHangup` is
    /// told; so is that of `rfmd reload` everywhere.
    init(onHangup: ((pid_t) -> Void)? = nil) {
        self.onHangup = onHangup
        let isService = onHangup != nil && !StopSignals.hasTerminal
        plainHangup = isService ? .reload : StopSignals.isIgnored(SIGHUP) ? .nothing : .stop
        sigemptyset(&set)
        // A blocked signal is heard even where it is ignored.
        for number in [SIGTERM, SIGINT, SIGHUP] { sigaddset(&set, number) }
        pthread_sigmask(SIG_BLOCK, &set, nil)
        for number in StopSignals.meaningless where StopSignals.hasNoHandler(number) { signal(number, SIG_IGN) }
    }

    /// Without a handler each of them ends a process, and some tools send one to every daemon, as to open its log again. SIGQUIT is not among
    /// them: who sends that wants the end, and a core file.
    private static var meaningless: [Int32] {
        [SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGPWR, SIGSTKFLT, SIGXFSZ]
            + (__libc_current_sigrtmin()...__libc_current_sigrtmax())
    }

    /// A service may have one for its output, and is no less a service.
    private static var hasTerminal: Bool {
        if getenv("NOTIFY_SOCKET") != nil || getenv("SYSTEMD_EXEC_PID").map({ atoi($0) == getpid() }) ?? false {
            return false
        }
        let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
        if terminal >= 0 { close(terminal) }
        return terminal >= 0
    }

    private static func isIgnored(_ number: Int32) -> Bool { address(ofHandler: number) == 1 }

    /// A profiler that was loaded before has one of its own.
    private static func hasNoHandler(_ number: Int32) -> Bool { address(ofHandler: number) == 0 }

    /// 0 is SIG_DFL, and 1 SIG_IGN.
    private static func address(ofHandler number: Int32) -> Int {
        var action = sigaction()
        sigaction(number, nil, &action)
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
    }

    /// True if one came within the time that is to stop.
    func wait(milliseconds: Int) -> Bool {
        var set = set
        var time = timespec(tv_sec: milliseconds / 1_000, tv_nsec: milliseconds % 1_000 * 1_000_000)
        var origin = siginfo_t()
        let number = sigtimedwait(&set, &origin, &time)
        guard number == SIGHUP else { return number > 0 }
        let meaning = origin.si_code == SI_QUEUE ? .reload : plainHangup
        if meaning == .reload { onHangup?(origin._sifields._kill.si_pid) }
        return meaning == .stop
    }
}
