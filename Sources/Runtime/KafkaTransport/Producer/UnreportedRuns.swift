// Runs of messages that a producer was given, where librdkafka sends them from.
import Model

/// A run is copied once, into a block of memory, and librdkafka reads its messages there: it would take memory from malloc for each, and
/// give it back. A block is used again when all its messages were reported. So while one partition cannot be written to, the blocks of all
/// runs with messages for it wait, at most those of a transaction.
///
/// Used by the thread that produces, on which reports are served too. It has to outlive its client.
final class UnreportedRuns {
    /// A run is handed on when it has 128 KiB, and the message that passes them.
    private static let usualBytes = 160 << 10

    private struct Block {
        var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
        /// Messages that were not reported yet.
        var messages = 0
    }

    private var blocks: [Block] = []
    /// Numbers of blocks without messages; the one that was used last, and may lie in a cache, comes next.
    private var free: [Int] = []
    /// Their memory: at most `Limits.unconfirmedKilobytes`, about what the producer's queue holds.
    private(set) var freeBytes = 0

    deinit { for block in blocks { block.memory.deallocate() } }

    /// Copies what `messages` messages consist of, at least one. Each of them is to be told to `forget`.
    func keep(_ run: UnsafeRawBufferPointer, messages: Int) -> (block: Int, bytes: UnsafeRawBufferPointer) {
        precondition(messages > 0, "a run has messages")
        let number = free.popLast() ?? blocks.count
        if number == blocks.count { blocks.append(Block()) }
        freeBytes -= blocks[number].memory.count
        // At least one byte, also for a run of empty messages: without an address librdkafka would take an empty value for none.
        if blocks[number].memory.count < max(1, run.count) {
            blocks[number].memory.deallocate()
            blocks[number].memory = .allocate(byteCount: max(run.count, UnreportedRuns.usualBytes), alignment: 64)
        }
        blocks[number].memory.copyMemory(from: run)
        blocks[number].messages = messages
        return (number, UnsafeRawBufferPointer(rebasing: blocks[number].memory[..<run.count]))
    }

    /// A message of this block was reported, or librdkafka did not take it.
    func forget(_ number: Int) {
        precondition(blocks[number].messages > 0, "each message is reported once")
        blocks[number].messages -= 1
        if blocks[number].messages > 0 { return }
        if freeBytes + blocks[number].memory.count <= Limits.unconfirmedKilobytes << 10 {
            freeBytes += blocks[number].memory.count
            free.append(number)
        } else {
            blocks[number].memory.deallocate()
            blocks[number].memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
            free.insert(number, at: 0)
        }
    }
}
