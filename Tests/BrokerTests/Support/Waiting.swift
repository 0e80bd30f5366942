// Helpers that wait for a partition leader and read the wall clock.
import Foundation
import TestSupport
import Worker

extension LogReader {
    /// Returns the first offset and the end offset of a partition. Retries while its leader changes.
    func rangeAwaitingLeader(of partition: TopicPartition) throws -> (first: Int64, end: Int64) {
        var result: (first: Int64, end: Int64)?
        var problem: TransportFailure?
        try wait(for: "a leader of \(partition)", seconds: 30, context: "\(String(describing: problem))") {
            do throws(TransportFailure) { result = try range(of: partition) } catch {
                guard case .retriable = error else { throw error }
                problem = error
            }
            return result != nil
        }
        guard let result else { throw UnmetExpectation("no offsets for \(partition)") }
        return result
    }
}

/// Returns the wall-clock time in ms since 1970.
func wallClockMilliseconds() -> Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }
