// The deterministic scheduler: simulated time, timers, and the choice of the fiber that runs next.

/// Runs the simulation step by step. A step fires the timers that are due, and then resumes one runnable fiber at
/// random. Time advances when no fiber is runnable, or when a fiber calls `advanceTime`.
final class Schedule {
    /// The true time, in ms. The clock of a process may be skewed against it.
    private(set) var now: Int64
    let dice: SeededRandom
    let trace: Trace
    private(set) var steps = 0
    private(set) var current: Fiber?
    private var ready: [Fiber] = []
    private var timers = TimerHeap()
    private var stacks: [FiberStack] = []

    init(from now: Int64, dice: SeededRandom, trace: Trace) {
        self.now = now
        trace.origin = now
        self.dice = dice
        self.trace = trace
    }

    /// Runs one step. Returns false if there is no runnable fiber and no timer left.
    func step() -> Bool {
        steps += 1
        while let action = timers.takeDue(now) { action() }
        if ready.isEmpty {
            guard let next = timers.nextAt else { return false }
            now = max(now, next)
            return true
        }
        let fiber = ready.remove(at: ready.count == 1 ? 0 : dice.int(0...ready.count - 1))
        if let process = fiber.process, process.isPaused {
            process.held.append(fiber)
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
        if let stack = fiber.freed { stacks.append(stack) }
    }

    // MARK: Timers and fibers

    func after(_ milliseconds: Int64, _ action: @escaping () -> Void) { timers.add(now + max(0, milliseconds), action) }

    func start(_ name: String, _ process: SimulatedProcess?, _ body: @escaping () -> Void) {
        let fiber = Fiber(name, process, stacks.popLast() ?? FiberStack(), body)
        process?.fibers.append(fiber)
        ready.append(fiber)
    }

    /// Makes a waiting fiber runnable.
    func wake(_ fiber: Fiber) {
        if !fiber.isWaiting { return }
        fiber.isWaiting = false
        fiber.waits += 1
        ready.append(fiber)
    }

    // MARK: Called by the running fiber

    /// Waits until the fiber is woken or the timeout expires. A nil timeout never expires. Returns immediately if the
    /// fiber's process is dead.
    func wait(_ milliseconds: Int64?) {
        guard let fiber = current else { preconditionFailure("wait must be called from a fiber") }
        if fiber.process?.isDead == true { return }
        fiber.isWaiting = true
        if let milliseconds {
            let number = fiber.waits
            after(milliseconds) { [unowned self] in if fiber.waits == number { wake(fiber) } }
        }
        fiber.suspend()
    }

    /// Lets other fibers run, and may let a little time pass.
    func giveWay(upTo milliseconds: Int64 = 1) {
        guard let fiber = current else { return }
        if fiber.process?.isDead == true { return }
        let delay = dice.int64(0...milliseconds)
        if delay > 0 { return wait(delay) }
        fiber.isWaiting = false
        ready.append(fiber)
        fiber.suspend()
    }

    /// Advances the time to account for work that the running fiber has done.
    func pass(_ milliseconds: Int64) { now += milliseconds }

    /// Makes the fibers of a paused process runnable again.
    func goOn(_ fibers: [Fiber]) { ready += fibers }

    /// Runs the fibers of a dead process to completion. Every port call fails for them, so they unwind on their own.
    func unwind(_ process: SimulatedProcess) {
        ready.removeAll { $0.process === process }
        for fiber in process.fibers where !fiber.hasEnded {
            if fiber === current { continue }
            let before = current
            current = nil
            fiber.isWaiting = false
            fiber.waits += 1
            resume(fiber)
            precondition(fiber.hasEnded, "a fiber of a dead process did not unwind: \(fiber.name)")
            current = before
        }
        process.fibers = []
    }
}

/// A binary min-heap of timers. Timers that are due at the same time fire in the order in which they were added.
private struct TimerHeap {
    private struct Entry {
        var at: Int64
        var number: UInt64
        var action: () -> Void

        func isBefore(_ other: Entry) -> Bool { (at, number) < (other.at, other.number) }
    }

    private var entries: [Entry] = []
    private var count: UInt64 = 0

    var nextAt: Int64? { entries.first?.at }

    mutating func add(_ at: Int64, _ action: @escaping () -> Void) {
        count += 1
        entries.append(Entry(at: at, number: count, action: action))
        var child = entries.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            if !entries[child].isBefore(entries[parent]) { break }
            entries.swapAt(child, parent)
            child = parent
        }
    }

    mutating func takeDue(_ now: Int64) -> (() -> Void)? {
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
