// How far the clocks of processes are off, and by how much one that is rightly believed may be ahead.

final class ClockSkews {
    private let world: World
    /// Since when a process has had its clock so far off, and until when, ms: by name and skew.
    private var seen: [String: [Int64: (since: Int64, until: Int64)]] = [:]

    init(_ world: World) { self.world = world }

    /// The clock of `victim` jumps.
    func move(_ victim: SimulatedProcess, by jump: Int64) {
        let (now, agreement) = (world.schedule.now, world.options.agreement)
        seen[victim.name, default: [:]][victim.skew]?.until = now
        victim.skew += jump
        let skew = victim.skew
        // A jump that lasts for `agreement` is believed. If the clock was right again for less than that, the worker may not have looked then: so
        // that counts as one jump.
        var since = now
        if let before = seen[victim.name]?[skew], now - before.until < agreement { since = before.since }
        seen[victim.name, default: [:]][skew] = (since, now)
        world.schedule.after(max(0, since + agreement - now)) { [world] in
            if victim.skew == skew { world.mostSkew = max(world.mostSkew, skew) }
        }
    }

    /// A clock that was behind from the start is told the time. After a jump that came first it is ahead.
    func tell(_ victim: SimulatedProcess, behind: Int64) {
        victim.skew += behind
        world.mostSkew = max(world.mostSkew, victim.skew)
    }
}
