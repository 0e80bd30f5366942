// The standard process metrics, under the names that the official Prometheus clients use.
import Glibc
import Telemetry
import TextIO

package struct ProcessMetrics {
    var cpuSeconds: Double
    var residentBytes: Double
    var openFiles: Double
    var maxFiles: Double
    /// The start time in seconds since the Unix epoch.
    var startedAt: Double

    /// The start time as a Unix timestamp. It is initialised lazily, so `recordStart` accesses it during start-up.
    package static let start = Double(time(nil))

    package static func recordStart() { _ = start }

    package static func now() -> ProcessMetrics {
        var usage = rusage()
        getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
        var files = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &files)
        func seconds(_ time: timeval) -> Double { Double(time.tv_sec) + Double(time.tv_usec) / 1e6 }
        return ProcessMetrics(
            cpuSeconds: seconds(usage.ru_utime) + seconds(usage.ru_stime), residentBytes: residentBytes(),
            openFiles: openFiles(), maxFiles: Double(files.rlim_cur), startedAt: start)
    }

    /// Returns the resident set size. The second field of /proc/self/statm gives it in pages.
    package static func residentBytes() -> Double {
        let fields = Files.contents(of: "/proc/self/statm")?.split(separator: " ") ?? []
        return fields.count > 1 ? (Double(fields[1]) ?? 0) * Double(sysconf(Int32(_SC_PAGESIZE))) : 0
    }

    private static func openFiles() -> Double {
        let count = Files.names(inFolder: "/proc/self/fd")?.count ?? 0
        // Excludes ".", ".." and the descriptor of the directory that is being read.
        return Double(max(0, count - 3))
    }

    package func add(to metrics: inout MetricsText) {
        metrics.add(
            "process_cpu_seconds_total", .counter, "Total user and system CPU time spent in seconds.", cpuSeconds)
        metrics.add("process_resident_memory_bytes", .gauge, "Resident memory size in bytes.", residentBytes)
        metrics.add("process_open_fds", .gauge, "Number of open file descriptors.", openFiles)
        metrics.add("process_max_fds", .gauge, "Maximum number of open file descriptors.", maxFiles)
        metrics.add(
            "process_start_time_seconds", .gauge, "Start time of the process since unix epoch in seconds.", startedAt)
    }
}
