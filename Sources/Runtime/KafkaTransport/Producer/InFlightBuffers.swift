// The memory that holds produced messages until their delivery reports arrive.
import Model

/// Each `MessageChunk`, a group of consecutive messages, is copied once into a block, and librdkafka reads the messages
/// from there. This avoids a malloc and a free for every payload. A block is reused once all its messages have delivery
/// reports. So while a partition is unavailable, every block that holds one of its messages stays in use. At worst,
/// this pins the memory of one whole transaction.
///
/// Only the producing thread uses this object, and that thread also serves the delivery reports. The object must
/// outlive its client.
final class InFlightBuffers {
    /// A chunk ends with the message that takes it past 128 KiB, so a block needs somewhat more room than 128 KiB.
    private static let defaultBlockBytes = 160 << 10

    private struct Block {
        var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
        /// The number of messages that have no delivery report yet.
        var unreportedMessages = 0
    }

    private var blocks: [Block] = []
    /// The indexes of the unused blocks. The most recently used one is reused first, because it may still be in the CPU
    /// cache.
    private var freeBlocks: [Int] = []
    /// The total size of the unused blocks. It is at most `Limits.unconfirmedKilobytes`, about the size of the
    /// producer's queue.
    private(set) var freeBytes = 0

    deinit { for block in blocks { block.memory.deallocate() } }

    /// Copies the bytes of a chunk into a block. `messages` is the number of messages in the chunk, and is at least
    /// one. The caller must call `release` once for each message.
    func store(_ chunk: UnsafeRawBufferPointer, messages: Int) -> (block: Int, bytes: UnsafeRawBufferPointer) {
        precondition(messages > 0, "a chunk must have at least one message")
        let index = freeBlocks.popLast() ?? blocks.count
        if index == blocks.count { blocks.append(Block()) }
        freeBytes -= blocks[index].memory.count
        // Allocate even for a chunk of empty messages, because librdkafka would treat a null pointer as a null value.
        if blocks[index].memory.count < max(1, chunk.count) {
            blocks[index].memory.deallocate()
            blocks[index].memory = .allocate(
                byteCount: max(chunk.count, InFlightBuffers.defaultBlockBytes), alignment: 64)
        }
        blocks[index].memory.copyMemory(from: chunk)
        blocks[index].unreportedMessages = messages
        return (index, UnsafeRawBufferPointer(rebasing: blocks[index].memory[..<chunk.count]))
    }

    /// Releases one message of a block, after its delivery report has arrived or librdkafka has rejected it.
    func release(_ index: Int) {
        precondition(blocks[index].unreportedMessages > 0, "a message must not be released twice")
        blocks[index].unreportedMessages -= 1
        if blocks[index].unreportedMessages > 0 { return }
        if freeBytes + blocks[index].memory.count <= Limits.unconfirmedKilobytes << 10 {
            freeBytes += blocks[index].memory.count
            freeBlocks.append(index)
        } else {
            blocks[index].memory.deallocate()
            blocks[index].memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
            freeBlocks.insert(index, at: 0)
        }
    }
}
