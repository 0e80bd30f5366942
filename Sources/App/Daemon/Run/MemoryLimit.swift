// Finds the memory limit of this process and compares the state budget with it.
import Glibc
import Model
import Settings
import Telemetry

enum MemoryLimit {
    /// Returns the machine's memory in bytes, or the cgroup limit if that is lower. Only tests set `root`.
    static func bytes(root: String = "", machine: Int = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)))
        -> Int
    {
        ([machine] + groupLimits(root)).min() ?? machine
    }

    /// Returns the memory limits of this process's cgroups and their ancestors, for cgroup v2 and v1.
    private static func groupLimits(_ root: String) -> [Int] {
        guard let groups = text(of: root + "/proc/self/cgroup") else { return [] }
        var limits: [Int] = []
        for line in groups.split(separator: "\n") {
            let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3 else { continue }
            let isUnified = parts[0] == "0" && parts[1].isEmpty
            guard isUnified || parts[1].split(separator: ",").contains("memory") else { continue }
            let mount = root + (isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory")
            // Above `memory.high` (systemd's MemoryHigh=), the kernel throttles processes and reclaims their memory.
            let files = isUnified ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]
            var path = parts[2].split(separator: "/")
            while true {
                let folder = ([mount] + path.map(String.init)).joined(separator: "/")
                // A file may contain `max`, which means no limit.
                limits += files.compactMap {
                    text(of: "\(folder)/\($0)")?.split(separator: "\n").first.flatMap { Int($0) }
                }
                if path.popLast() == nil { break }
            }
        }
        return limits
    }

    /// Reads up to 16 KiB of a file. The size is fixed because files in /proc and /sys report a size of 0.
    static func text(of path: String) -> String? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 16_384)
        return String(decoding: bytes[..<fread(&bytes, 1, bytes.count, file)], as: UTF8.self)
    }

    /// Returns a value for `limits.bytes_per_shard` that lets one process hold all partitions and leaves a quarter of
    /// the memory for everything else.
    static func fitting(partitions: Int, memory: Int) -> String {
        ByteSize.text(max(1, (memory / 4 * 3 / max(1, partitions)) >> 20) << 20)
    }

    /// Checks `limits.bytes_per_shard` against the memory of one process that owns all partitions, as it does when the
    /// other members of its group are gone.
    static func word(bytesPerShard: Int, partitions: Int, memory: Int) -> (isTooMuch: Bool, fields: [(String, String)])
    {
        let (together, overflow) = bytesPerShard.multipliedReportingOverflow(by: partitions)
        return (
            overflow || together > memory,
            [
                ("bytes_per_shard", ByteSize.text(bytesPerShard)), ("partitions", String(partitions)),
                ("together", overflow ? "more than can be counted" : ByteSize.text(together)),
                ("memory_mib", String(memory >> 20)),
            ]
        )
    }

    static func tellBudget(_ limits: StateLimits, partitions: Int, _ logger: Logger) {
        let memory = bytes()
        guard let budget = limits.bytes else {
            logger.notice(
                .stateUnbounded,
                "the state is not bounded: running out of memory ends this process; set limits.bytes_per_shard to reject records instead",
                [("fits", fitting(partitions: partitions, memory: memory)), ("partitions", String(partitions))])
            return
        }
        let word = word(bytesPerShard: budget, partitions: partitions, memory: memory)
        if word.isTooMuch {
            logger.warning(
                .stateLimitExceedsMemory,
                "limits.bytes_per_shard is too high: the state of all partitions may exceed the available memory",
                word.fields)
        } else {
            logger.notice(.stateBounded, "the state is bounded", word.fields)
        }
    }
}
