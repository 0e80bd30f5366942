// Tests how the memory limit is read from cgroups v1 and v2, and how the state budget is compared with it.
import Foundation
import TestSupport
import Testing

@testable import Hosting

@Suite struct MemoryLimitTests {
    private static func bytes(_ cgroups: String, _ files: [String: String]) throws -> Int {
        let folder = try TemporaryFolder()
        for (path, text) in files.map({ ("sys/fs/cgroup/" + $0, $1) }) + [("proc/self/cgroup", cgroups)] {
            try FileManager.default.createDirectory(
                at: folder.url(path).deletingLastPathComponent(), withIntermediateDirectories: true)
            _ = try folder.write(text, to: path)
        }
        return MemoryLimit.bytes(root: folder.url.path, machine: 8 << 30)
    }

    @Test func lowestOfCgroupAndMachineLimitsApplies() throws {
        let service = "0::/system.slice/rfmd.service\n"
        #expect(try MemoryLimitTests.bytes(service, [:]) == 8 << 30)
        let serviceMax = "system.slice/rfmd.service/memory.max"
        #expect(try MemoryLimitTests.bytes(service, [serviceMax: "max\n"]) == 8 << 30)
        #expect(try MemoryLimitTests.bytes(service, [serviceMax: "\(1 << 30)\n"]) == 1 << 30)
        #expect(try MemoryLimitTests.bytes(service, [serviceMax: "\(16 << 30)\n"]) == 8 << 30)
        let high = "system.slice/rfmd.service/memory.high"
        #expect(try MemoryLimitTests.bytes(service, [serviceMax: "\(2 << 30)\n", high: "\(1 << 30)\n"]) == 1 << 30)
        #expect(try MemoryLimitTests.bytes(service, [serviceMax: "max\n", high: "max\n"]) == 8 << 30)
        // A parent cgroup may have a lower limit.
        #expect(
            try MemoryLimitTests.bytes(service, [serviceMax: "max\n", "system.slice/memory.max": "\(2 << 30)\n"]) == 2
                << 30)
        // A container sees its own cgroup as the root.
        #expect(try MemoryLimitTests.bytes("0::/\n", ["memory.max": "\(3 << 30)\n"]) == 3 << 30)
        let cgroupV1 = "5:cpu,cpuacct:/x\n4:memory:/user.slice/rfmd\n0::/y\n"
        #expect(
            try MemoryLimitTests.bytes(cgroupV1, ["memory/user.slice/rfmd/memory.limit_in_bytes": "\(1 << 29)\n"]) == 1
                << 29
        )
        #expect(MemoryLimit.bytes() > 1 << 26)
        #expect(MemoryLimit.bytes(root: "/nonexistent", machine: 7) == 7)
    }

    @Test func budgetAboveTheMemoryLimitIsReported() {
        func summary(_ bytes: Int, _ partitions: Int) -> String {
            let assessment = MemoryLimit.checkBudget(bytesPerShard: bytes, partitions: partitions, memory: 8 << 30)
            return "\(assessment.exceedsMemory) " + assessment.fields.map { "\($0)=\($1)" }.joined(separator: " ")
        }
        #expect(summary(2 << 30, 4) == "false bytes_per_shard=2GiB partitions=4 together=8GiB memory_mib=8192")
        #expect(summary(3 << 29, 6) == "true bytes_per_shard=1536MiB partitions=6 together=9GiB memory_mib=8192")
        #expect(summary(1 << 40, 1 << 30).hasPrefix("true bytes_per_shard=1TiB"))
    }

    @Test(arguments: [(4, 24 << 30, "4608MiB"), (1, 8 << 30, "6GiB"), (1_000, 1 << 30, "1MiB"), (0, 1 << 30, "768MiB")])
    func aBudgetThatFitsInMemoryIsSuggested(partitions: Int, memory: Int, text: String) {
        #expect(MemoryLimit.suggestedBudget(partitions: partitions, memory: memory) == text)
    }
}
