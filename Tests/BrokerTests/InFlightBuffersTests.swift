// Checks that a buffer handed to librdkafka is reused only after every message in it has had its delivery report.
import Foundation
import Model
import Testing

@testable import KafkaTransport

@Suite struct InFlightBuffersTests {
    @Test func buffersAreKeptUntilTheirLastDeliveryReport() {
        let buffers = InFlightBuffers()
        #expect(buffers.store(UnsafeRawBufferPointer(start: nil, count: 0), messages: 1).bytes.baseAddress != nil)
        buffers.release(0)
        var random = SplitMix64(seed: 7)
        // The buffers in use. Each is filled with its own byte value, and has a count of messages in flight.
        var inUse: [Int: (byte: UInt8, bytes: UnsafeRawBufferPointer, messages: Int)] = [:]
        var peakBlocks = 0
        for number in 0..<20_000 {
            if inUse.count < 8 && random.next() % 2 == 0 {
                let byte = UInt8(truncatingIfNeeded: number)
                // Occasionally store a buffer that is larger than the default block.
                let length = random.next() % 1_000 == 0 ? 17 << 20 : Int(random.next() % 400)
                let messages = 1 + Int(random.next() % 4)
                let (block, bytes) = Data(repeating: byte, count: length).withUnsafeBytes {
                    buffers.store($0, messages: messages)
                }
                #expect(inUse[block] == nil, "block \(block) was reused while still in flight")
                #expect(bytes.count == length && bytes.baseAddress != nil)
                inUse[block] = (byte, bytes, messages)
                peakBlocks = max(peakBlocks, block + 1)
            } else if let block = inUse.keys.sorted().dropFirst(Int(random.next() % 8)).first, let buffer = inUse[block]
            {
                let isIntact = Data(buffer.bytes) == Data(repeating: buffer.byte, count: buffer.bytes.count)
                #expect(isIntact, "block \(block) was overwritten while in flight")
                buffers.release(block)
                inUse[block] = buffer.messages == 1 ? nil : (buffer.byte, buffer.bytes, buffer.messages - 1)
            }
        }
        #expect(peakBlocks <= 8, "blocks must be reused")
    }

    /// Delivery reports for many buffers can arrive late and all at once. The freed buffers must not be retained
    /// indefinitely.
    @Test func memoryFreedByLateDeliveryReportsIsReleased() {
        let buffers = InFlightBuffers()
        let buffer = [UInt8](repeating: 1, count: 100_000)
        for _ in 0..<3 {
            let blocks = (0..<400).map { _ in buffer.withUnsafeBytes { buffers.store($0, messages: 1) }.block }
            #expect(buffers.freeBytes == 0 && Set(blocks).count == 400)
            for block in blocks { buffers.release(block) }
            #expect((8 << 20...Limits.unconfirmedKilobytes << 10).contains(buffers.freeBytes), "\(buffers.freeBytes)")
        }
    }
}
