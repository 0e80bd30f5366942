// Tests that an input is reported when its end offset requests get no response, and again when it recovers.
import Testing

@testable import Worker

@Suite struct InputSilenceTests {
    private let partition = TopicPartition(topic: "orders", partition: 0)

    @Test func unresponsiveInputIsReportedOnce() {
        var silence = UnresponsiveInputDetector()
        var sample: EndOffsetSample?
        func event(_ now: Int64) -> WorkerEvent? {
            silence.event(of: [partition], at: now, wallTime: 1_000_000 + now) { _ in sample }
        }
        #expect(event(0) == nil && event(15_000) == nil)
        #expect(event(15_001) == .inputsSilent([partition], milliseconds: 15_001))
        #expect(event(15_200) == nil)
        sample = EndOffsetSample(offset: 7, requestedAt: 1_015_300)
        #expect(event(15_400) == .inputsResponding)
        #expect(event(30_300) == nil)
        // The reported duration is the time since the last successful request was sent.
        #expect(event(30_301) == .inputsSilent([partition], milliseconds: 15_001))
    }

    @Test func timeWithoutTheAssignmentDoesNotCount() {
        var detector = UnresponsiveInputDetector()
        let orders = [TopicPartition(topic: "orders", partition: 0)]
        let steps: [(Int64, [TopicPartition])] = [(0, orders), (1_000, []), (200_000, orders), (216_000, orders)]
        let reports = steps.map { now, assigned in
            detector.event(of: assigned, at: now, wallTime: now, endOffset: { _ in nil }) != nil
        }
        #expect(reports == [false, false, false, true])
    }
}
