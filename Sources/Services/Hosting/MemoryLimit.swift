// Finds the memory limit of this process, and checks `limits.bytes_per_shard` against it. That setting caps the memory
// used by each shard. A shard is the customer state of one partition.
import Codec
import Glibc
import Model
import Settings
import Telemetry
import TextIO

package enum MemoryLimit {
    /// Returns the machine's memory in bytes, or the cgroup limit if that is lower. Only tests set `root`.
    package static func bytes(
        root: String = "", machine: Int = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
    )
        -> Int
    {
        ([machine] + cgroupLimits(root)).min() ?? machine
    }

    /// Returns the memory limits of this process's cgroups and their ancestors, for cgroup v2 and v1.
    private static func cgroupLimits(_ root: String) -> [Int] {
        guard let groups = Files.contents(of: root + "/proc/self/cgroup") else { return [] }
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
                    Files.contents(of: "\(folder)/\($0)")?.split(separator: "\n").first.flatMap { Int($0) }
                }
                if path.popLast() == nil { break }
            }
        }
        return limits
    }

    /// Returns a value for `limits.bytes_per_shard` that lets one process hold all partitions and leaves a quarter of
    /// the memory for everything else.
    static func suggestedBudget(partitions: Int, memory: Int) -> String {
        ByteSize.text(max(1, (memory / 4 * 3 / max(1, partitions)) >> 20) << 20)
    }

    /// Checks `limits.bytes_per_shard` against the available memory. It assumes that this process owns all partitions,
    /// which happens when the other group members are down.
    static func checkBudget(bytesPerShard: Int, partitions: Int, memory: Int) -> (
        exceedsMemory: Bool, fields: [(String, String)]
    ) {
        let (total, overflow) = bytesPerShard.multipliedReportingOverflow(by: partitions)
        return (
            overflow || total > memory,
            [
                ("bytes_per_shard", ByteSize.text(bytesPerShard)), ("partitions", String(partitions)),
                ("together", overflow ? "too large to represent" : ByteSize.text(total)),
                ("memory_mib", String(memory >> 20)),
            ]
        )
    }

    package static func logBudget(_ version: Version, partitions: Int, _ logger: Logger) {
        let memory = bytes()
        guard let budget = version.limits.bytes else {
            logger.notice(
                .stateUnbounded,
                "the state is not bounded: this process will crash if it runs out of memory; set limits.bytes_per_shard to reject records instead",
                [("fits", suggestedBudget(partitions: partitions, memory: memory)), ("partitions", String(partitions))])
            return
        }
        let visitors = version.visitors == nil ? 0 : version.limits.forVisitors.bytes ?? 0
        let check = checkBudget(bytesPerShard: budget + visitors, partitions: partitions, memory: memory)
        if check.exceedsMemory {
            logger.warning(
                .stateLimitExceedsMemory,
                "limits.bytes_per_shard is too high: the state of all partitions may exceed the available memory",
                check.fields)
        } else {
            logger.notice(.stateBounded, "the state is bounded", check.fields)
        }
    }
}
