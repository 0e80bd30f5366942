// What a consumer of the intake's events learns from the end of the intake's state topic.

/// All `now` parameters are monotonic times in ms. Both facts expire if no process is running the intake.
package struct IntakeProgress: Sendable {
    private var latest: (readUntil: Int64, receivedAt: Int64)?
    /// When the last state record of any kind was received.
    private var receivedAt: Int64?

    /// How long a read-until time stays valid after it was received, in ms.
    private static let maxAgeMilliseconds: Int64 = 2_000
    /// The longest expected gap between two state records while the intake is busy, in ms.
    private static let activityTimeoutMilliseconds: Int64 = 10_000

    package init() {}

    package mutating func note(_ record: RawRecord, now: Int64) {
        receivedAt = now
        if let readUntil = IntakeProgressDecoder.readUntil(record) { latest = (readUntil, now) }
    }

    /// The time up to which the intake has read its sources, or nil if there is no recent value. Every source record
    /// that existed at that time has been mapped to the events topic.
    package func readUntil(now: Int64) -> Int64? {
        latest.flatMap { now - $0.receivedAt <= Self.maxAgeMilliseconds ? $0.readUntil : nil }
    }

    /// Whether the intake wrote a state record recently. This is also true while it works through a backlog.
    package func isActive(now: Int64) -> Bool {
        receivedAt.map { now - $0 <= Self.activityTimeoutMilliseconds } ?? false
    }
}
