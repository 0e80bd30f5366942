// Keeps memory resident until a benchmark needs it.
import CMemory
import Synchronization
import Threads

/// Keeps the host's page allocation time out of a measurement.
///
/// A virtual machine may return unused memory to its host within a second, and getting it back costs 2 s per GB or
/// more. That delay is caused by the host, not by rfmd. This class touches memory before timing starts and releases it
/// as fast as the process grows, so there are always free pages that the host has already backed.
final class MemoryReserve {
    /// How far ahead of the process's growth the reserve is released, in bytes.
    private static let headroomBytes = 128 << 20
    private let state: State
    private let thread: SystemThread

    private final class State: Sendable {
        let stopRequested = Atomic<Bool>(false)
        let reservedBytes: Atomic<Int>

        init(_ bytes: Int) { reservedBytes = Atomic(bytes) }
    }

    init(bytes: Int) {
        let totalBytes = MemoryReserve.pages(bytes + MemoryReserve.headroomBytes)
        guard let pages = rfmd_pages(totalBytes, 0) else { preconditionFailure("out of memory") }
        for offset in stride(from: 0, to: totalBytes, by: 4_096) {
            pages.storeBytes(of: 1, toByteOffset: offset, as: UInt8.self)
        }
        let start = UInt(bitPattern: pages)
        let state = State(totalBytes)
        self.state = state
        thread = SystemThread("reserve") { MemoryReserve.releaseGradually(start, totalBytes, state) }
    }

    /// The number of bytes still reserved.
    var reservedBytes: Int { state.reservedBytes.load(ordering: .relaxed) }

    /// Rounds `bytes` down to a whole number of huge pages.
    private static func pages(_ bytes: Int) -> Int { max(0, bytes) & ~(2 << 20 - 1) }

    /// Releases the rest of the reserve.
    func end() {
        state.stopRequested.store(true, ordering: .relaxed)
        thread.join()
    }

    private static func releaseGradually(_ start: UInt, _ bytes: Int, _ state: State) {
        let base = Machine.residentBytes() - bytes
        var released = 0
        while released < bytes {
            let grown = Machine.residentBytes() - (bytes - released) - base
            let wanted = state.stopRequested.load(ordering: .relaxed) ? bytes : min(bytes, pages(grown + headroomBytes))
            if wanted > released {
                rfmd_pages_empty(UnsafeMutableRawPointer(bitPattern: start + UInt(released)), wanted - released)
                released = wanted
                state.reservedBytes.store(bytes - released, ordering: .relaxed)
            }
            Machine.pause(milliseconds: 2)
        }
        // Unmap only at the end. While a process unmaps memory, its other threads block as soon as they touch a new
        // page.
        rfmd_pages_free(UnsafeMutableRawPointer(bitPattern: start), bytes)
    }
}
