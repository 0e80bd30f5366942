// How fast one core applies decoded events, and what a customer costs in memory.
import CMemory
import Codec
import Engine
import Glibc
import Model
import Rules

/// The default rules and UTC, on a workload of orders and a timed day of mixed events. Decoded events lie in memory, some ten thousand at a
/// time; the clock stands still while they are made.
struct EngineBench {
    private let workload: Workload
    private let engine: Engine
    private let batch = DecodedBatch(capacity: EngineBench.eventsPerBatch)
    private var sinceSlice = 0
    private var effects = 0

    /// As the worker ends slices under load.
    private static let eventsPerSlice = 10_000
    private static let eventsPerBatch = 1 << 16

    /// What was measured of an engine.
    private struct Run {
        var customers: Double
        var loadRate: Double
        /// Timed events, and what they took in seconds.
        var events: Int
        var took: (wall: Double, cpu: Double)
        var deadlines: Int
        var changes: Int
        /// Bytes.
        var resident: Int
        var state: Int
    }

    static func measure(customers: Int, events: Int) -> [Figure] {
        let run = run(customers: customers, events: events)
        // The engine has given its memory back: beside a hundred million customers there is no room for as much again.
        let reads = randomReads(bytes: run.state, count: run.events)
        return [
            Figure("engine_customers", run.customers, "customers"),
            Figure("engine_load_rate", run.loadRate, "events/s"),
            Figure(
                "engine_rate", Double(run.events) / run.took.wall, "events/s", over: reads,
                "random reads of one cache line a second, in as much memory"),
            Figure("engine_cpu", run.took.cpu / Double(run.events) * 1e9, "ns/event"),
            Figure("engine_deadlines", Double(run.deadlines), "deadlines"),
            Figure("engine_changes", Double(run.changes), "changes"),
            Figure(
                "engine_memory", Double(run.resident) / run.customers, "bytes/customer",
                over: Double(run.state) / run.customers, "what the state takes from the system"),
        ]
    }

    /// An engine with everybody's orders and the day behind it, and then so many days of silence; ids are numbered from `first` on.
    static func filled(customers: Int, events: Int, from first: Int, silentDays: Int64) -> Engine {
        var bench = EngineBench(customers: customers, events: events)
        bench.batch.firstCustomer = first
        _ = bench.apply(0..<bench.workload.count)
        let end = (bench.engine.clock ?? 0) + silentDays * CivilTime.millisecondsPerDay
        bench.engine.finishSlice(advancingTo: end)
        while !bench.engine.isSettled { bench.endSlice() }
        bench.endSlice()
        return bench.engine
    }

    private static func run(customers: Int, events: Int) -> Run {
        var bench = EngineBench(customers: customers, events: events)
        return bench.run()
    }

    private init(customers: Int, events: Int) {
        workload = Workload(customers: customers, mixed: events)
        do throws(RulesetProblem) {
            engine = Engine(rules: try WorkerRun.version.ruleset(), key: 0x5EED)
        } catch { preconditionFailure("the preset is refused: \(error)") }
    }

    private mutating func run() -> Run {
        let emptyBytes = Machine.residentBytes()
        let loadSeconds = apply(0..<workload.mixedFrom).wall
        while !engine.isSettled { endSlice() }
        let resident = Machine.residentBytes() - emptyBytes
        let state = engine.stateBytes
        // Up to the first click of all: with it come the pages of everybody's clicks, once in the life of a shard, and a lane touches them.
        let mixed = workload.mixedFrom..<workload.count
        let clicked = mixed.dropLast().first { !workload.event($0).isPurchase }.map { $0 + 1 } ?? mixed.lowerBound
        _ = apply(mixed.lowerBound..<clicked)
        let (firedBefore, effectsBefore) = (engine.firedDeadlines, effects)
        let took = apply(clicked..<mixed.upperBound)
        return Run(
            customers: Double(engine.customerCount), loadRate: Double(workload.mixedFrom) / loadSeconds,
            events: mixed.upperBound - clicked, took: took, deadlines: Int(engine.firedDeadlines - firedBefore),
            changes: effects - effectsBefore, resident: resident, state: state)
    }

    private mutating func apply(_ numbers: Range<Int>) -> (wall: Double, cpu: Double) {
        var took = (wall: 0.0, cpu: 0.0)
        var next = numbers.lowerBound
        while next < numbers.upperBound {
            let end = min(next + EngineBench.eventsPerBatch, numbers.upperBound)
            batch.fill(next..<end, of: workload)
            // In the daemon a lane does this (MemoryToucher).
            while next >= workload.mixedFrom, let ahead = engine.takeMemoryAhead() { ahead.touch() }
            let (began, cpuBegan) = (Machine.seconds(), Machine.cpuSeconds)
            applyBatch()
            if end == numbers.upperBound { endSlice() }
            took.wall += Machine.seconds() - began
            took.cpu += Machine.cpuSeconds - cpuBegan
            next = end
        }
        return took
    }

    private mutating func applyBatch() {
        for place in 0..<min(Engine.lookahead, batch.count) { engine.announce(batch.customer(place)) }
        for place in 0..<batch.count {
            if place + Engine.lookahead < batch.count { engine.announce(batch.customer(place + Engine.lookahead)) }
            guard case .accepted = engine.apply(batch.input(place), at: batch.time(place)) else {
                preconditionFailure("the bench's own events are usable")
            }
            sinceSlice += 1
            if sinceSlice == EngineBench.eventsPerSlice { endSlice() }
        }
    }

    private mutating func endSlice() {
        sinceSlice = 0
        engine.finishSlice(advancingTo: nil)
        effects += engine.effectCount
        engine.effects.removeAll()
        engine.effectCount = 0
    }

    /// How often a second one core reads a cache line at a place by chance that it knows ahead.
    private static func randomReads(bytes: Int, count: Int) -> Double {
        let words = max(8, bytes / 8)
        // On huge pages, as the state is.
        guard let pages = rfmd_pages(words * 8, 0) else { preconditionFailure("the system has no memory left") }
        defer { rfmd_pages_free(pages, words * 8) }
        let memory = pages.bindMemory(to: UInt64.self, capacity: words)
        memory.initialize(repeating: 1, count: words)
        var sum: UInt64 = 0
        let seconds = Machine.fastest {
            var dice = SplitMix64(seed: 7)
            for _ in 0..<count {
                sum &+= memory[Int(dice.next().multipliedFullWidth(by: UInt64(words)).high)]
            }
        }
        precondition(sum > 0, "what was read is used")
        return Double(count) / seconds
    }
}

/// Events as a decoder leaves them: texts beside numbers, `c000000000000001` and `e000000000000001`.
private final class DecodedBatch {
    private struct Event: BitwiseCopyable {
        // These two lie at the beginning.
        var customer: (UInt64, UInt64)
        var event: (UInt64, UInt64)
        var time: Int64
        /// Minor units; negative of a click.
        var amount: Int64
    }

    private let events: UnsafeMutablePointer<Event>
    private(set) var count = 0
    var firstCustomer = 0

    init(capacity: Int) {
        events = .allocate(capacity: capacity)
        // Touched now, so that this memory is not counted as the engine's later.
        memset(events, 0, capacity * MemoryLayout<Event>.stride)
    }

    deinit { events.deallocate() }

    func fill(_ numbers: Range<Int>, of workload: Workload) {
        count = numbers.count
        for (place, number) in numbers.enumerated() {
            let event = workload.event(number)
            (events + place).initialize(
                to: Event(
                    customer: DecodedBatch.text(firstCustomer + event.customer, letter: 0x63),
                    event: DecodedBatch.text(number, letter: 0x65), time: event.time,
                    amount: event.isPurchase ? Int64(1_000 + number & 0x3FFF) : -1))
        }
    }

    @inline(__always)
    func customer(_ place: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: events + place, count: Workload.idBytes)
    }

    @inline(__always)
    func time(_ place: Int) -> Int64 { events[place].time }

    @inline(__always)
    func input(_ place: Int) -> EngineInput {
        let id = UnsafeRawBufferPointer(
            start: UnsafeRawPointer(events + place) + Workload.idBytes, count: Workload.idBytes)
        let amount = events[place].amount
        return EngineInput(
            kind: amount < 0 ? .click : .purchase, customer: customer(place), event: id, order: id,
            occurredAt: time(place), amount: amount < 0 ? nil : amount)
    }

    /// A letter and 15 digits.
    private static func text(_ number: Int, letter: UInt64) -> (UInt64, UInt64) {
        let (high, low) = UInt64(number).quotientAndRemainder(dividingBy: 100_000_000)
        return (eightDigits(high) & ~0xFF | letter, eightDigits(low))
    }

    /// The text of a number below 10^8, its first digit in the lowest byte: halves are split four, two and one digit wide.
    private static func eightDigits(_ number: UInt64) -> UInt64 {
        let fours = number / 10_000 | (number % 10_000) << 32
        let hundreds = (fours &* 10_486) >> 20 & 0x0000_007F_0000_007F
        let twos = hundreds | (fours &- hundreds &* 100) << 16
        let tens = (twos &* 103) >> 10 & 0x000F_000F_000F_000F
        return (tens | (twos &- tens &* 10) << 8) | 0x3030_3030_3030_3030
    }
}
