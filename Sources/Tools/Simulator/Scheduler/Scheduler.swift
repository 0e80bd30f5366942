// The deterministic scheduler: simulated time, timers, and the choice of the fiber that runs next.

/// Runs the simulation step by step. A step fires the timers that are due, and then resumes one runnable fiber at
/// random. Time advances when no fiber is runnable, or when a fiber calls `advanceTime`.
final class Scheduler {
    /// The true time, in ms. A process's clock may be skewed relative to it.
    private(set) var now: Int64
    let random: SeededRandom
    let trace: Trace
    private(set) var steps = 0
    private(set) var current: Fiber?
    private var runnable: [Fiber] = []
    private var timers = TimerHeap()
    private var stacks: [FiberStack] = []

    init(from now: Int64, random: SeededRandom, trace: Trace) {
        self.now = now
        trace.origin = now
        self.random = random
        self.trace = trace
    }

    /// Runs one step. Returns false if there is no runnable fiber and no timer left.
    func step() -> Bool {
        steps += 1
        while let action = timers.popDue(now) { action() }
        if runnable.isEmpty {
            guard let next = timers.nextAt else { return false }
            now = max(now, next)
            return true
        }
        let fiber = runnable.remove(at: runnable.count == 1 ? 0 : random.int(0...runnable.count - 1))
        if let process = fiber.process, process.isPaused {
            process.pausedFibers.append(fiber)
            return true
        }
        resume(fiber)
        return true
    }

    private func resume(_ fiber: Fiber) {
        precondition(current == nil, "a fiber must not resume another fiber")
        current = fiber
        fiber.resume()
        current = nil
        if let stack = fiber.freedStack { stacks.append(stack) }
    }

    // MARK: Timers and fibers

    func after(_ milliseconds: Int64, _ action: @escaping () -> Void) { timers.add(now + max(0, milliseconds), action) }

    func start(_ name: String, _ process: SimulatedProcess?, _ body: @escaping () -> Void) {
        let fiber = Fiber(name, process, stacks.popLast() ?? FiberStack(), body)
        process?.fibers.append(fiber)
        runnable.append(fiber)
    }

    /// Makes a waiting fiber runnable.
    func wake(_ fiber: Fiber) {
        if !fiber.isWaiting { return }
        fiber.isWaiting = false
        fiber.waitCount += 1
        runnable.append(fiber)
    }

    // MARK: Called by the running fiber

    /// Waits until the fiber is woken or the timeout expires. A nil timeout never expires. Returns immediately if the
    /// fiber's process is dead.
    func wait(_ milliseconds: Int64?) {
        guard let fiber = current else { preconditionFailure("wait must be called from a fiber") }
        if fiber.process?.isDead == true { return }
        fiber.isWaiting = true
        if let milliseconds {
            let waitCount = fiber.waitCount
            after(milliseconds) { [unowned self] in if fiber.waitCount == waitCount { wake(fiber) } }
        }
        fiber.suspend()
    }

    /// Lets other fibers run, and may let a little time pass.
    func yieldControl(upTo milliseconds: Int64 = 1) {
        guard let fiber = current else { return }
        if fiber.process?.isDead == true { return }
        let delay = random.int64(0...milliseconds)
        if delay > 0 { return wait(delay) }
        fiber.isWaiting = false
        runnable.append(fiber)
        fiber.suspend()
    }

    /// Advances the time to account for work that the running fiber has done.
    func advanceTime(_ milliseconds: Int64) { now += milliseconds }

    /// Makes the fibers of a paused process runnable again.
    func makeRunnable(_ fibers: [Fiber]) { runnable += fibers }

    /// Runs the fibers of a dead process to completion. All their Kafka and disk calls fail, so they unwind on their
    /// own.
    func unwind(_ process: SimulatedProcess) {
        runnable.removeAll { $0.process === process }
        for fiber in process.fibers where !fiber.hasEnded {
            if fiber === current { continue }
            let caller = current
            current = nil
            fiber.isWaiting = false
            fiber.waitCount += 1
            resume(fiber)
            precondition(fiber.hasEnded, "a fiber of a dead process did not unwind: \(fiber.name)")
            current = caller
        }
        process.fibers = []
    }
}

/// A binary min-heap of timers. Timers that are due at the same time fire in the order in which they were added.
private struct TimerHeap {
    private struct Entry {
        var at: Int64
        var sequence: UInt64
        var action: () -> Void

        func isBefore(_ other: Entry) -> Bool { (at, sequence) < (other.at, other.sequence) }
    }

    private var entries: [Entry] = []
    private var count: UInt64 = 0

    var nextAt: Int64? { entries.first?.at }

    mutating func add(_ at: Int64, _ action: @escaping () -> Void) {
        count += 1
        entries.append(Entry(at: at, sequence: count, action: action))
        var child = entries.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            if !entries[child].isBefore(entries[parent]) { break }
            entries.swapAt(child, parent)
            child = parent
        }
    }

    mutating func popDue(_ now: Int64) -> (() -> Void)? {
        guard let first = entries.first, first.at <= now else { return nil }
        let last = entries.removeLast()
        if entries.isEmpty { return first.action }
        entries[0] = last
        var parent = 0
        while true {
            var least = parent
            for child in [2 * parent + 1, 2 * parent + 2]
            where child < entries.count && entries[child].isBefore(entries[least]) {
                least = child
            }
            if least == parent { return first.action }
            entries.swapAt(parent, least)
            parent = least
        }
    }
}
