// The simulation runs each thread of the real program as a fiber, which yields only inside calls to the simulated Kafka
// clients, disk, clock and executors.
import CFiber

/// A cooperatively scheduled thread. `Scheduler` owns it, and reuses its stack for later fibers.
final class Fiber {
    let name: String
    /// The process that owns this fiber, or nil if the simulation itself owns it. The fiber ends when its process dies.
    let process: SimulatedProcess?
    private var body: (() -> Void)?
    private let stack: FiberStack
    fileprivate(set) var hasEnded = false
    /// The number of completed waits. A timeout checks this count to detect that its wait has already ended.
    var waitCount = 0
    var isWaiting = false

    init(_ name: String, _ process: SimulatedProcess?, _ stack: FiberStack, _ body: @escaping () -> Void) {
        self.name = name
        self.process = process
        self.stack = stack
        self.body = body
    }

    private static let entry: @convention(c) (UnsafeMutableRawPointer?) -> Void = { opaque in
        guard let opaque else { preconditionFailure("a fiber's entry point needs a pointer to the fiber") }
        let fiber = Unmanaged<Fiber>.fromOpaque(opaque).takeUnretainedValue()
        let body = fiber.body
        fiber.body = nil
        body?()
    }

    /// Runs the fiber until it yields or ends.
    func resume() {
        if body != nil { stack.start(Fiber.entry, Unmanaged.passUnretained(self).toOpaque()) }
        hasEnded = stack.resume()
    }

    func suspend() { stack.suspend() }

    /// The stack, if the fiber has ended and the stack can be reused.
    var freedStack: FiberStack? { hasEnded ? stack : nil }
}

/// Owns one CFiber stack, and frees it on deinitialisation.
final class FiberStack {
    /// The stack size. It is large because debug builds use a lot of stack.
    private static let bytes = 1 << 20
    private let pointer: OpaquePointer

    init() {
        guard let pointer = rfmd_fiber_new(FiberStack.bytes) else {
            preconditionFailure("out of memory while allocating a fiber stack")
        }
        self.pointer = pointer
    }

    deinit { rfmd_fiber_free(pointer) }

    func start(
        _ entry: @escaping @convention(c) (UnsafeMutableRawPointer?) -> Void, _ argument: UnsafeMutableRawPointer
    ) {
        rfmd_fiber_start(pointer, entry, argument)
    }

    func resume() -> Bool { rfmd_fiber_resume(pointer) != 0 }

    func suspend() { rfmd_fiber_suspend(pointer) }
}
