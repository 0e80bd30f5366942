// Injects clock jumps into simulated processes. A process's skew is the offset of its clock from true time. A worker
// accepts a jump once it has lasted long enough, so this class also tracks the largest forward skew that a correct
// worker may have accepted.

final class ClockSkews {
    private let world: World
    /// The period during which each skew was in effect, keyed by process name and then by skew. Times are in ms.
    private var periods: [String: [Int64: (since: Int64, until: Int64)]] = [:]

    init(_ world: World) { self.world = world }

    /// Makes the clock of `victim` jump by `jump` ms.
    func applyJump(_ victim: SimulatedProcess, by jump: Int64) {
        let (now, agreement) = (world.scheduler.now, world.options.agreement)
        periods[victim.name, default: [:]][victim.skew]?.until = now
        victim.skew += jump
        let skew = victim.skew
        // A worker accepts a jump that lasts for `agreement` ms. If the clock returns to an earlier skew in less time
        // than that, the worker may not have read the clock in between, so both periods count as one jump.
        var since = now
        if let previous = periods[victim.name]?[skew], now - previous.until < agreement { since = previous.since }
        periods[victim.name, default: [:]][skew] = (since, now)
        world.scheduler.after(max(0, since + agreement - now)) { [world] in
            if victim.skew == skew { world.maxTrustedSkew = max(world.maxTrustedSkew, skew) }
        }
    }

    /// Corrects a clock that was `behind` ms behind at start-up. If the clock has jumped forward in the meantime, it
    /// ends up ahead.
    func correct(_ victim: SimulatedProcess, behind: Int64) {
        victim.skew += behind
        world.maxTrustedSkew = max(world.maxTrustedSkew, victim.skew)
    }
}
