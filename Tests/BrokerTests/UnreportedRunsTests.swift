// Checks that a buffer that librdkafka reads from is not reused until all of its messages have a delivery report.
import Model
import Testing

@testable import KafkaTransport

@Suite struct UnreportedRunsTests {
    @Test func runsStayUntilTheirLastMessageIsReported() {
        let runs = UnreportedRuns()
        #expect(runs.keep(UnsafeRawBufferPointer(start: nil, count: 0), messages: 1).bytes.baseAddress != nil)
        runs.forget(0)
        var dice = SplitMix64(seed: 7)
        // The buffers in use. Each is filled with its own byte value, and has a count of messages in flight.
        var kept: [Int: (byte: UInt8, bytes: UnsafeRawBufferPointer, messages: Int)] = [:]
        var mostBlocks = 0
        for number in 0..<20_000 {
            if kept.count < 8 && dice.next() % 2 == 0 {
                let byte = UInt8(truncatingIfNeeded: number)
                // Occasionally store a buffer that is larger than the default block.
                let length = dice.next() % 1_000 == 0 ? 17 << 20 : Int(dice.next() % 400)
                let messages = 1 + Int(dice.next() % 4)
                let (block, bytes) = [UInt8](repeating: byte, count: length).withUnsafeBytes {
                    runs.keep($0, messages: messages)
                }
                #expect(kept[block] == nil, "block \(block) is in use")
                #expect(bytes.count == length && bytes.baseAddress != nil)
                kept[block] = (byte, bytes, messages)
                mostBlocks = max(mostBlocks, block + 1)
            } else if let block = kept.keys.sorted().dropFirst(Int(dice.next() % 8)).first, let run = kept[block] {
                #expect(run.bytes.allSatisfy { $0 == run.byte }, "block \(block) was overwritten while in flight")
                runs.forget(block)
                kept[block] = run.messages == 1 ? nil : (run.byte, run.bytes, run.messages - 1)
            }
        }
        #expect(mostBlocks <= 8, "blocks must be reused")
    }

    /// Delivery reports for many buffers can arrive late and all at once. Their memory must not be retained
    /// indefinitely.
    @Test func whatManyLateReportsFreeIsGivenBack() {
        let runs = UnreportedRuns()
        let run = [UInt8](repeating: 1, count: 100_000)
        for _ in 0..<3 {
            let blocks = (0..<400).map { _ in run.withUnsafeBytes { runs.keep($0, messages: 1) }.block }
            #expect(runs.freeBytes == 0 && Set(blocks).count == 400)
            for block in blocks { runs.forget(block) }
            #expect((8 << 20...Limits.unconfirmedKilobytes << 10).contains(runs.freeBytes), "\(runs.freeBytes)")
        }
    }
}
