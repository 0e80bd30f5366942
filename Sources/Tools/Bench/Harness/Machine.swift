// Clocks, memory use and CPU time for benchmarks.
import CMemory
import Glibc

enum Machine {
    static func seconds(_ clock: clockid_t = CLOCK_MONOTONIC) -> Double {
        var time = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    static func nanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// The CPU time of the calling thread.
    static var cpuSeconds: Double { seconds(CLOCK_THREAD_CPUTIME_ID) }

    /// The CPU time of all threads of this process.
    static var processCPUSeconds: Double { seconds(CLOCK_PROCESS_CPUTIME_ID) }

    /// Returns the resident memory of a process as the kernel reports it, or 0 if it is not available.
    static func residentBytes(of process: pid_t = getpid()) -> Int {
        let numbers = BenchBroker.lines(of: "/proc/\(process)/statm").first?.split(separator: " ") ?? []
        return numbers.count < 2 ? 0 : (Int(numbers[1]) ?? 0) * sysconf(Int32(_SC_PAGESIZE))
    }

    /// Returns the allocator's free memory to the system, so that it does not count as used.
    static func releaseFreeMemory() { rfmd_give_back() }

    static func pause(milliseconds: UInt32) { usleep(milliseconds * 1_000) }

    /// Returns the time of the fastest of three runs, in seconds. Interference only ever slows a run down.
    static func fastest(_ body: () -> Void) -> Double {
        var best = Double.infinity
        for _ in 0..<3 {
            let start = seconds()
            body()
            best = min(best, seconds() - start)
        }
        return best
    }
}
