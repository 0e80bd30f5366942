// Tests how event times are validated when the system clock or a producer's clock is wrong. Also tests how soon the
// system clock counts as steady after start-up or a jump.
import Codec
import Engine
import Model
import Rules
import Synchronization
import Testing
import Threads

@testable import Worker

@Suite struct WrongClockTests {
    private static let now: Int64 = 1_800_000_000_000
    private static let day: Int64 = 86_400_000

    private static func applier() throws -> RecordApplier {
        let version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .wall,
            maxFuture: 600_000, money: MoneyRules(currency: "EUR", exponent: 2), mappings: [.native(topic: "a")])
        return RecordApplier(engine: Engine(rules: try version.ruleset(), hashKey: 1), version: version)
    }

    /// Applies an event (a click by default) with the given event time, Kafka timestamp and system clock time.
    private static func apply(
        at occurred: Int64, timestamp: Int64, wallTime: Int64, _ extraFields: String = "\"type\":\"click\""
    ) throws -> Disposition {
        let value = Array(
            "{\(extraFields),\"event_id\":\"e\",\"customer_id\":\"c\",\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
                .utf8)
        return try value.withUnsafeBytes { value in
            try Array("c".utf8).withUnsafeBytes { key in
                try applier().apply(value, RecordContext(input: 0, key: key, timestamp: timestamp, wallTime: wallTime))
            }
        }
    }

    @Test func validEventIsAcceptedWhenTheClockIsBehind() throws {
        for clockLag in [3_600_000, Self.day] {
            #expect(try Self.apply(at: Self.now, timestamp: Self.now, wallTime: Self.now - clockLag) == .accepted)
        }
    }

    @Test func eventAheadOfItsKafkaTimestampIsRejected() throws {
        let tooFarInFuture = Disposition.rejected(Rejection(.tooFarInFuture, field: "occurred_at"))
        #expect(try Self.apply(at: Self.now + 600_001, timestamp: Self.now, wallTime: Self.now) == tooFarInFuture)
        let futureTime = Self.now + Self.day + 600_001
        #expect(
            try Self.apply(at: futureTime, timestamp: futureTime, wallTime: Self.now) == tooFarInFuture,
            "the producer's clock is wrong too"
        )
    }

    /// An `updated_at` in the future would override every other update to that order until that time.
    @Test func orderUpdatedInTheFutureIsRejected() throws {
        func order(updatedAt: Int64) throws -> Disposition {
            try Self.apply(
                at: Self.now, timestamp: Self.now, wallTime: Self.now,
                "\"type\":\"order\",\"order_id\":\"o\",\"amount\":1,\"status\":\"counts\",\"updated_at\":\"\(CivilTime.text(updatedAt))\""
            )
        }
        #expect(try order(updatedAt: Self.now + Self.day + 600_000) == .accepted)
        guard case .rejected(let rejection) = try order(updatedAt: Self.now + Self.day + 600_001) else {
            Issue.record("expected the order update to be rejected")
            return
        }
        #expect(rejection.reason == .tooFarInFuture && rejection.field == "updated_at")
    }

    @Test func aHeldClockGivesTheKnownTimeUntilItIsConfirmed() {
        let (known, leapt) = (KnownTime(load: { Self.now }, store: { _ in }), Self.now + 31 * Self.day)
        let clock = TrustedClock(known: known, sources: { (real: leapt, monotonic: 0) })
        #expect(clock.now() == Self.now && clock.unconfirmedNow() == leapt)
        known.confirm(leapt)
        #expect(clock.now() == leapt && !clock.isHeld)
    }

    @Test(arguments: [false, true]) func aClickDuringAHoldKeepsOnlyADateThatHasNotLeapt(hasLeapt: Bool) throws {
        let (applier, leapt) = (try Self.applier(), Self.now + 60 * Self.day)
        let date = hasLeapt ? leapt - 1_000 : Self.now + Self.day
        var slice = Slice(version: .zero, wallTime: Self.now, caughtUpAt: nil, ranges: [])
        slice.leaptTo = leapt
        let click = #"{"type":"click","event_id":"e","customer_id":"c","occurred_at":"\#(CivilTime.text(date))"}"#
        let disposition = Array(click.utf8).withUnsafeBytes { value in
            Array("c".utf8).withUnsafeBytes { key in
                applier.apply(value, RecordContext(input: 0, key: key, timestamp: leapt, in: slice))
            }
        }
        try #require(disposition == .accepted)
        #expect(applier.engine.clock == Self.now)
        applier.engine.finishSlice(advancingTo: leapt)
        #expect(CustomerReader(applier.engine).features(0).lastEvent == (hasLeapt ? Self.now : date))
    }

    /// The clock is not steady just after start-up, or while a jump is unconfirmed.
    @Test func clockBecomesSteadyAfterASettlingPeriod() {
        let time = Mutex((real: Self.now, monotonic: Int64(0)))
        let clock = TrustedClock(settleMilliseconds: 30_000, sources: { time.withLock { $0 } })
        let advance = { (milliseconds: Int64, jump: Int64) in
            time.withLock { $0 = ($0.real + milliseconds + jump, $0.monotonic + milliseconds) }
            _ = clock.now()
        }
        advance(59_999, 0)
        #expect(!clock.isSteady)
        advance(1, 0)
        #expect(clock.isSteady)
        advance(1, 3_600_000)
        #expect(!clock.isSteady)
        advance(30_000, 0)
        #expect(clock.isSteady)
    }

    /// The system time is corrected while the process is paused, so nothing has read the clock since the jump.
    @Test func clockIsNotSteadyAfterAJumpThatNothingHasRead() {
        let time = Mutex((real: Self.now - 3 * 86_400_000, monotonic: Int64(0)))
        let clock = TrustedClock(settleMilliseconds: 30_000, sources: { time.withLock { $0 } })
        time.withLock { $0 = (Self.now + 60_000, 60_000) }
        #expect(!clock.isSteady)
    }
}
