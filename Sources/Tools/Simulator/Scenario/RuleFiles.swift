// Gives the instances of a run different files, and lets them number their rules. A change then reaches the machines
// one by one, a machine may be forgotten, and one may be rebuilt from an old image.
import Codec
import Model
import Worker

final class RuleFiles {
    private unowned let world: World
    private let random: SeededRandom
    /// The rule set of each machine whose file is not the current one.
    private var staleFiles: [String: Int] = [:]
    /// The rule set that each instance has last told the others about. This stands for `rfm.health`.
    private var announced: [String: Int] = [:]

    /// Returns true for one seed in six. The random stream was chosen so that no older regression seed is among them.
    static func isEnabled(_ options: Options) -> Bool {
        !options.hasRestores && SeededRandom(options.seed, 7_484).one(in: 6)
    }

    static func adapt(_ options: inout Options) {
        let random = SeededRandom(options.seed, 90)
        (options.numbersRules, options.variesInputs) = (true, false)
        // A run with `OwnFits` already has a change and its rollback, and only of rule sets that need a fit.
        if options.ownFits == nil { options.rules = (0..<4).map { _ in random.int(0...2) } }
        options.faults += [.newVersion, .staleFile, .restart]
        if !options.faults.contains(.skippedMarkers) { options.processes = max(2, options.processes) }
    }

    static func digest(ofSet number: Int) -> Digest { Digest(high: 7, low: UInt64(number)) }

    init(_ world: World) { (self.world, random) = (world, SeededRandom(world.options.seed, 91)) }

    func file(of instance: String, current: Int) -> Int { staleFiles[instance] ?? current }

    /// Leaves some of the machines with the file that they had before a change.
    func forgetSome(of instances: [String], former: Int) {
        for instance in instances where world.options.numbersRules {
            staleFiles[instance] = random.one(in: 3) ? staleFiles[instance] ?? former : nil
        }
    }

    /// Gives a machine one of the files that there have been so far.
    func restoreImage(of instance: String, from files: ArraySlice<Int>) {
        staleFiles[instance] = random.pick(Array(files))
    }

    func updateAll() { staleFiles = [:] }

    /// Forgets an instance that has been removed, as the group does after a day.
    func remove(_ instance: String) { announced[instance] = nil }

    /// Starts a process's claim on a fiber of its own.
    func claim(_ number: Int, after cause: RuleSetClaim.Cause, _ process: SimulatedProcess, _ catalog: FitCatalog)
        -> RuleSetClaim
    {
        let world = world
        let ports = RuleSetClaim.Ports(
            reader: { SimulatedReader(world, process) },
            write: { record throws(TransportFailure) in
                try process.request("number") { if !process.isDead { world.publish(record) } }
            },
            announce: { () throws(TransportFailure) in
                try process.request("announce") {
                    !process.isDead && world.ruleFiles.announce(number, as: process.instance)
                }
            }, objection: { nil }, clock: process.clock, randomID: { Digest(high: 0, low: world.random.next()) })
        // A daemon's reports tell the others of its file even if it has nothing to claim.
        if cause == .start { announced[process.instance] = number }
        let claim = RuleSetClaim(
            Self.digest(ofSet: number), after: cause, catalog, group: World.group, topic: World.outputs.versions, ports)
        world.scheduler.start("\(process.name) claim", process) { claim.run() }
        return claim
    }

    /// Returns true if all instances have this rule set.
    @discardableResult
    func announce(_ number: Int, as instance: String) -> Bool {
        announced[instance] = number
        return announced.values.allSatisfy { $0 == number }
    }
}
