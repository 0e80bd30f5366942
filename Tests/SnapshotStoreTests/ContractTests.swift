// Tests that snapshot storage on a real disk satisfies the same contract as on the simulated disk (Tests/PortContract).
import Glibc
import PortContract
import Testing
import Threads
import Worker

@testable import SnapshotStore

@Suite struct ContractTests {
    private final class FolderHarness: StorageHarness {
        private let folder: TestFolder

        init() throws { folder = try TestFolder() }

        func storage(_ name: String) throws -> any SnapshotStorage {
            try FileSnapshotStorage(
                folder: folder.path, instance: name, writer: name, calls: .system, executors: ThreadExecutorFactory())
        }

        func pause() { usleep(1_000) }
    }

    @Test(arguments: storageContract) func folder(clause: Clause<any StorageHarness>) throws {
        try clause.run(try FolderHarness())
    }
}
