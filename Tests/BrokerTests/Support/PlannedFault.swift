// Describes a fault to inject at a named point in a daemon, and configures the preloaded library that injects it
// (Preload/faults.c).
import Foundation
import TestSupport

struct PlannedFault: CustomStringConvertible {
    enum Action: String {
        /// Sends SIGKILL.
        case kill
        /// Sends SIGSTOP.
        case stop
        /// Sleeps for `milliseconds`.
        case sleep
        /// Drops all further responses on a connection.
        case dropResponses
        /// Drops one request.
        case dropRequest
        /// Makes one allocation fail.
        case failAllocation
        /// Offsets the wall clock from then on.
        case shiftClock
        /// Makes a broker reject one record batch and accept the following ones.
        case rejectBatch
    }

    var action: Action
    /// The injection point. Preload/faults.c lists the valid names.
    var point: String
    /// The fault is injected on every Nth pass through the injection point, where N is this value.
    var every = 1
    /// The maximum number of times that the fault is injected.
    var times = 1
    /// The duration of `sleep`, the clock offset of `shiftClock`, or the response delay of `rejectBatch`.
    var milliseconds: Int64 = 0

    var description: String { "\(action) at '\(point)', every \(every), \(times) times" }
    /// The line that appears in the daemon's log when the fault is injected.
    var logLine: String { "fault: \(action) at '\(point)'" }

    var environment: [String: String] {
        get throws {
            [
                "RFMD_FAULT": "\(action),\(point),\(every),\(times),\(milliseconds)",
                "LD_PRELOAD": try PlannedFault.library.path(),
            ]
        }
    }

    private static let library = PreloadLibrary("Tests/BrokerTests/Preload/faults.c", libraries: ["-lrdkafka"])
}
