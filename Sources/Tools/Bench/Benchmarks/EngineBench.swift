// Measures how fast one core applies decoded events to the engine, which holds the customers' state and evaluates the
// rules. It also measures the memory per customer.
import CMemory
import Codec
import Engine
import Glibc
import Model
import Rules

/// Runs the default rules in UTC on a workload of initial orders followed by a timed day of clicks and purchases.
/// Decoded events are prepared in memory, tens of thousands at a time, and preparing them is not timed.
struct EngineBench {
    private let workload: Workload
    private let engine: Engine
    private let batch = DecodedBatch(capacity: EngineBench.eventsPerBatch)
    private var eventsInSlice = 0
    /// The number of decisions (effects), such as tier changes, that the engine has made so far.
    private var effects = 0

    /// The number of events that a worker under load applies in one step, which is called a slice.
    private static let eventsPerSlice = 10_000
    private static let eventsPerBatch = 1 << 16

    /// The results of one engine run.
    private struct Run {
        var customers: Double
        var loadRate: Double
        /// The number of timed events.
        var events: Int
        /// The time taken to apply those events, in seconds.
        var elapsed: (wall: Double, cpu: Double)
        var deadlines: Int
        var changes: Int
        /// The growth in resident memory, in bytes.
        var resident: Int
        /// The size of the state, in bytes.
        var state: Int
    }

    static func measure(customers: Int, events: Int) -> [BenchMeasurement] {
        let run = run(customers: customers, events: events)
        // Measure the baseline only after the engine has freed its memory. With a hundred million customers there is no
        // room for a second allocation of that size.
        let reads = randomReads(bytes: run.state, count: run.events)
        return [
            BenchMeasurement("engine_customers", run.customers, "customers"),
            BenchMeasurement("engine_load_rate", run.loadRate, "events/s"),
            BenchMeasurement(
                "engine_rate", Double(run.events) / run.elapsed.wall, "events/s", over: reads,
                "the rate of random cache-line reads in a buffer as large as the state"),
            BenchMeasurement("engine_cpu", run.elapsed.cpu / Double(run.events) * 1e9, "ns/event"),
            BenchMeasurement("engine_deadlines", Double(run.deadlines), "deadlines"),
            BenchMeasurement("engine_changes", Double(run.changes), "changes"),
            BenchMeasurement(
                "engine_memory", Double(run.resident) / run.customers, "bytes/customer",
                over: Double(run.state) / run.customers, "the memory that the state allocates per customer"),
        ]
    }

    /// Measures the day after an edit, in which the engine decides twice so that an undo can restore.
    static func measureEdit(customers: Int, events: Int) -> [BenchMeasurement] {
        let usual = run(customers: customers, events: events)
        let edited = run(customers: customers, events: events, isEdited: true)
        return [
            BenchMeasurement(
                "edit_rate", Double(edited.events) / edited.elapsed.cpu, "events/s",
                over: Double(usual.events) / usual.elapsed.cpu, "the engine's rate without an edit")
        ]
    }

    /// Returns an engine that has applied the whole workload and then gone `idleDays` days without input. Customer ids
    /// are numbered from `first`.
    static func makeLoadedEngine(_ workload: Workload, from first: Int, idleDays: Int64) -> Engine {
        var bench = EngineBench(workload)
        bench.batch.firstCustomer = first
        _ = bench.apply(0..<bench.workload.count)
        let end = (bench.engine.clock ?? 0) + idleDays * CivilTime.millisecondsPerDay
        bench.engine.finishSlice(advancingTo: end)
        while !bench.engine.isSettled { bench.endSlice() }
        bench.endSlice()
        return bench.engine
    }

    private static func run(customers: Int, events: Int, isEdited: Bool = false) -> Run {
        var bench = EngineBench(Workload(customers: customers, mixed: events))
        return bench.run(isEdited: isEdited)
    }

    private init(_ workload: Workload) {
        self.workload = workload
        do throws(RulesetProblem) {
            engine = Engine(rules: try WorkerRun.version.ruleset(), hashKey: 0x5EED)
        } catch { preconditionFailure("the preset rules are invalid: \(error)") }
    }

    /// Installs an edit that changes a warning's cooldown, and so hardly changes the work of a single decision.
    private mutating func edit() {
        var version = WorkerRun.version
        version.lastEdit = .init(revision: 1, without: version.encoded)
        version.warnings[0].cooldown += CivilTime.millisecondsPerDay
        guard let rules = try? version.ruleset() else { preconditionFailure("the edited rules are invalid") }
        engine.install(rules, limits: version.limits)
        while !engine.isSettled { endSlice() }
    }

    private mutating func run(isEdited: Bool) -> Run {
        let emptyBytes = Machine.residentBytes()
        let loadSeconds = apply(0..<workload.firstMixedEvent).wall
        while !engine.isSettled { endSlice() }
        let resident = Machine.residentBytes() - emptyBytes
        let state = engine.stateBytes
        // Start timing after the very first click, because it allocates the pages for all customers' clicks. That
        // allocation happens only once per shard, and the daemon touches those pages on a background executor.
        let mixed = workload.firstMixedEvent..<workload.count
        let afterFirstClick =
            mixed.dropLast().first { !workload.event($0).isPurchase }.map { $0 + 1 } ?? mixed.lowerBound
        _ = apply(mixed.lowerBound..<afterFirstClick)
        if isEdited {
            while !engine.isSettled { endSlice() }
            edit()
        }
        let (firedBefore, effectsBefore) = (engine.firedDeadlines, effects)
        let elapsed = apply(afterFirstClick..<mixed.upperBound)
        return Run(
            customers: Double(engine.customerCount), loadRate: Double(workload.firstMixedEvent) / loadSeconds,
            events: mixed.upperBound - afterFirstClick, elapsed: elapsed,
            deadlines: Int(engine.firedDeadlines - firedBefore),
            changes: effects - effectsBefore, resident: resident, state: state)
    }

    private mutating func apply(_ numbers: Range<Int>) -> (wall: Double, cpu: Double) {
        var elapsed = (wall: 0.0, cpu: 0.0)
        var next = numbers.lowerBound
        while next < numbers.upperBound {
            let end = min(next + EngineBench.eventsPerBatch, numbers.upperBound)
            batch.fill(next..<end, of: workload)
            // Touch the pages that the engine will need next. The daemon does this on a background executor (see
            // `MemoryPrefaulter`).
            while next >= workload.firstMixedEvent, let ahead = engine.takePrefaultRequest() { ahead.touch() }
            let (startTime, cpuStart) = (Machine.seconds(), Machine.cpuSeconds)
            applyBatch()
            if end == numbers.upperBound { endSlice() }
            elapsed.wall += Machine.seconds() - startTime
            elapsed.cpu += Machine.cpuSeconds - cpuStart
            next = end
        }
        return elapsed
    }

    private mutating func applyBatch() {
        for index in 0..<min(Engine.lookahead, batch.count) { engine.prefetchCustomer(batch.customer(index)) }
        for index in 0..<batch.count {
            if index + Engine.lookahead < batch.count {
                engine.prefetchCustomer(batch.customer(index + Engine.lookahead))
            }
            guard case .accepted = engine.apply(batch.input(index), at: batch.time(index)) else {
                preconditionFailure("the engine rejected a generated event")
            }
            eventsInSlice += 1
            if eventsInSlice == EngineBench.eventsPerSlice { endSlice() }
        }
    }

    private mutating func endSlice() {
        eventsInSlice = 0
        engine.finishSlice(advancingTo: nil)
        effects += engine.effectCount
        engine.effects.removeAll()
        engine.effectCount = 0
    }

    /// Returns how many cache lines per second one core can read at random addresses when the addresses are known in
    /// advance.
    private static func randomReads(bytes: Int, count: Int) -> Double {
        let words = max(8, bytes / 8)
        // Use huge pages, as the engine's state does.
        guard let pages = rfmd_pages(words * 8, 0) else { preconditionFailure("out of memory") }
        defer { rfmd_pages_free(pages, words * 8) }
        let memory = pages.bindMemory(to: UInt64.self, capacity: words)
        memory.initialize(repeating: 1, count: words)
        var sum: UInt64 = 0
        let seconds = Machine.fastest {
            var generator = SplitMix64(seed: 7)
            for _ in 0..<count {
                sum &+= memory[Int(generator.next().multipliedFullWidth(by: UInt64(words)).high)]
            }
        }
        precondition(sum > 0, "the words that were read must have a positive sum")
        return Double(count) / seconds
    }
}

/// Events in the form that the decoder produces: numbers, plus string ids such as `c000000000000001` and
/// `e000000000000001`.
private final class DecodedBatch {
    private struct Event: BitwiseCopyable {
        // The two ids must come first, because they are addressed from the start of the struct.
        var customer: (UInt64, UInt64)
        var event: (UInt64, UInt64)
        var time: Int64
        /// The amount in minor units, or a negative value for a click.
        var amount: Int64
    }

    private let events: UnsafeMutablePointer<Event>
    private(set) var count = 0
    var firstCustomer = 0

    init(capacity: Int) {
        events = .allocate(capacity: capacity)
        // Touch the memory now, so that it is not counted as the engine's memory later.
        memset(events, 0, capacity * MemoryLayout<Event>.stride)
    }

    deinit { events.deallocate() }

    func fill(_ numbers: Range<Int>, of workload: Workload) {
        count = numbers.count
        for (index, number) in numbers.enumerated() {
            let event = workload.event(number)
            (events + index).initialize(
                to: Event(
                    customer: DecodedBatch.text(firstCustomer + event.customer, letter: 0x63),
                    event: DecodedBatch.text(number, letter: 0x65), time: event.time,
                    amount: event.isPurchase ? Int64(1_000 + number & 0x3FFF) : -1))
        }
    }

    @inline(__always)
    func customer(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: events + index, count: Workload.idBytes)
    }

    @inline(__always)
    func time(_ index: Int) -> Int64 { events[index].time }

    @inline(__always)
    func input(_ index: Int) -> EngineInput {
        let id = UnsafeRawBufferPointer(
            start: UnsafeRawPointer(events + index) + Workload.idBytes, count: Workload.idBytes)
        let amount = events[index].amount
        return EngineInput(
            kind: amount < 0 ? .click : .purchase, customer: customer(index), event: id, order: id,
            occurredAt: time(index), amount: amount < 0 ? nil : amount)
    }

    /// Returns an id that consists of a letter and 15 digits.
    private static func text(_ number: Int, letter: UInt64) -> (UInt64, UInt64) {
        let (high, low) = UInt64(number).quotientAndRemainder(dividingBy: 100_000_000)
        return (eightDigits(high) & ~0xFF | letter, eightDigits(low))
    }

    /// Returns the ASCII digits of a number below 10^8, with the first digit in the lowest byte. It repeatedly splits
    /// the number, into groups of four digits, then two, then one.
    private static func eightDigits(_ number: UInt64) -> UInt64 {
        let fours = number / 10_000 | (number % 10_000) << 32
        let hundreds = (fours &* 10_486) >> 20 & 0x0000_007F_0000_007F
        let twos = hundreds | (fours &- hundreds &* 100) << 16
        let tens = (twos &* 103) >> 10 & 0x000F_000F_000F_000F
        return (tens | (twos &- tens &* 10) << 8) | 0x3030_3030_3030_3030
    }
}
