// Tests how a transaction's messages pass through a bounded buffer. No message may be lost or reordered. Message
// indexes must continue across flushes, and memory must be reused.
import Model
import Testing
import Worker

@Suite struct MessageWriterTests {
    private static let header = RecordHeader(name: "own", value: [1])
    private static let shared = RecordHeader(name: "shared", value: nil)

    /// Returns the value of the given message: nil, or up to 40,000 bytes.
    private static func value(_ number: Int) -> [UInt8]? {
        if number % 7 == 0 { return nil }
        return [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: number * 7_919 % 40_000)
    }

    private static func message(_ number: Int) -> RecordingSink.RecordedMessage {
        .init(
            topic: number % 3 == 0 ? "a" : "b", partition: Int32(number % 4),
            key: number % 5 == 0 ? nil : [UInt8(truncatingIfNeeded: number)],
            value: value(number).map { Digest(of: $0) }, headers: [[], [shared], [header]][number % 3],
            isTracked: number % 11 == 0)
    }

    private static func write(_ numbers: Range<Int>, to writer: MessageWriter) throws {
        for number in numbers {
            let message = message(number)
            #expect(writer.nextMessageIndex == number - numbers.lowerBound)
            try writer.add(
                topic: writer.topicIndex(message.topic), partition: message.partition, key: message.key,
                value: value(number),
                headers: number % 3 == 2 ? writer.addHeaders(message.headers) : number % 3,
                isTracked: message.isTracked)
        }
    }

    @Test func messagesArriveInOrderWithBoundedMemory() throws {
        let sink = RecordingSink()
        sink.outcomes = [.committed(offsets: [1]), .committed(offsets: [2])]
        let writer = MessageWriter(sink, sharedHeaders: [[MessageWriterTests.shared]])
        try MessageWriterTests.write(0..<2_000, to: writer)
        #expect(sink.recorded.count > 1_900, "full chunks are flushed before the commit")
        #expect(try writer.commit(.none) == .committed(offsets: [1]))
        #expect(sink.recorded == (0..<2_000).map(MessageWriterTests.message))
        #expect(sink.chunkBytes.allSatisfy { $0 < 128 << 10 + 40_001 } && sink.chunkBytes.count > 200)
        // The next transaction's message indexes start at 0 again.
        writer.reset()
        sink.recorded = []
        try MessageWriterTests.write(30..<32, to: writer)
        #expect(sink.recorded.isEmpty, "a small chunk is buffered until the commit")
        #expect(try writer.commit(.none) == .committed(offsets: [2]))
        #expect(sink.recorded == (30..<32).map(MessageWriterTests.message))
    }

    @Test func resetDiscardsUnflushedMessages() throws {
        let sink = RecordingSink()
        sink.outcomes = [.committed(offsets: [])]
        let writer = MessageWriter(sink, sharedHeaders: [[MessageWriterTests.shared]])
        try MessageWriterTests.write(1..<4, to: writer)
        writer.reset()
        #expect(try writer.commit(.none) == .committed(offsets: []))
        #expect(sink.recorded.isEmpty)
    }

    @Test func smallMessagesAreFlushedByCount() throws {
        let sink = RecordingSink()
        let writer = MessageWriter(sink)
        for _ in 0..<10_000 { try writer.add(topic: writer.topicIndex("a"), partition: 0, key: nil, value: nil) }
        #expect(sink.recorded.count >= 9_000 && sink.chunkBytes.count < 100)
    }

    @Test func bufferOfAHugeMessageIsReleased() throws {
        let sink = RecordingSink()
        let writer = MessageWriter(sink)
        let before = ObjectIdentifier(writer.bytes)
        try writer.add(
            topic: writer.topicIndex("a"), partition: 0, key: nil, value: [UInt8](repeating: 7, count: 200 << 10))
        #expect(ObjectIdentifier(writer.bytes) == before, "a buffer of normal size is reused")
        try writer.add(
            topic: writer.topicIndex("a"), partition: 0, key: nil, value: [UInt8](repeating: 7, count: 8 << 20))
        let now = writer.bytes
        try writer.add(topic: writer.topicIndex("a"), partition: 0, key: nil, value: [1])
        #expect(writer.bytes === now && now.count == 1)
        #expect(sink.chunkBytes.last == 8 << 20)
    }
}
