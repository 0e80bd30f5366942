// Helpers that wait for a partition leader and read the wall clock.
import Foundation
import TestSupport
import Worker

extension LogReader {
    /// Returns the first offset and the end offset of a partition. Retries while its leader changes.
    func rangeWhenLed(of partition: TopicPartition) throws -> (first: Int64, end: Int64) {
        var answer: (first: Int64, end: Int64)?
        var problem: TransportFailure?
        try wait(for: "a leader of \(partition)", seconds: 30, context: "\(String(describing: problem))") {
            do throws(TransportFailure) { answer = try range(of: partition) } catch {
                guard case .retriable = error else { throw error }
                problem = error
            }
            return answer != nil
        }
        guard let answer else { throw Missing("no offsets for \(partition)") }
        return answer
    }
}

/// Returns the wall-clock time in ms since 1970.
func machineTime() -> Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }
