// Finds the processes of rfmd in /proc.
import Glibc
import TextIO

package enum ProcessList {
    /// Their ids, in order.
    package static var rfmd: [pid_t] {
        (Files.names(inFolder: "/proc") ?? []).compactMap { pid_t($0) }.sorted().filter { isRfmd($0) == true }
    }

    /// Returns whether the process's executable is named `rfmd`, or has the same name as the current executable.
    /// Returns nil if there is no such process.
    package static func isRfmd(_ process: pid_t) -> Bool? {
        Files.contents(of: "/proc/\(process)/comm").map {
            $0 == "rfmd\n" || $0 == Files.contents(of: "/proc/self/comm")
        }
    }
}
