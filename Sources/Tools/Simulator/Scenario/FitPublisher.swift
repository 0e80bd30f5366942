// Publishes fits at random times during a simulated run, as `rfmd fit` does, and records the ones that workers must
// adopt. A fit is a set of rule parameters that was estimated from the order history.
import Codec
import Model
import Rules
import Worker

final class FitPublisher {
    /// A group that shares the topic, and whose keys begin like those of the daemon's group.
    static let otherGroup = "\(World.group):other"

    private unowned let world: World
    private let random: SeededRandom
    /// The statistics, such as percentiles, that any of the rule sets reads from a fit.
    private let statistics: [Statistic]
    private var fitCount: Int64 = 0
    private var isStopped = false
    /// The fits that workers must adopt, in order, each with its true publication time in ms. A republished fit appears
    /// once per publication.
    private(set) var published: [(fit: Fit, at: Int64)] = []

    /// In a run with `OwnFits`, the true time at which the attempt at the first fit ended.
    private(set) var firstAttemptAt: Int64?
    /// The rule sets that the operator has deployed. The first fit serves them all, because the daemon that makes it
    /// uses its own rules, and any process may own a shard.
    private var deployed: [Int]

    /// Returns true if this seed's rules need fits, which is the case for one seed in three. The random stream number
    /// was chosen so that regression seeds that found a bug without fits still run without them
    /// (Tests/SimulatorTests/SeedTests.swift).
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 301).one(in: 3) }

    init(_ world: World) {
        self.world = world
        random = SeededRandom(world.options.seed, 50)
        statistics = world.versions.flatMap { (try? $0.ruleset().statistics) ?? [] }
        deployed = [world.options.rules[0]]
        guard world.options.hasFits else { return }
        if let ownFits = world.options.ownFits {
            let delay = random.int64(0...world.options.chaosMilliseconds * 2 / 3)
            world.scheduler.after(delay) { [unowned self] in endFirstAttempt(ownFits.outcome) }
            return
        }
        // In some runs a fit exists before the first worker starts, as it does after `rfmd recount` has deleted the
        // state.
        schedule(after: random.one(in: 4) ? 0 : random.int64(0...world.options.chaosMilliseconds / 2))
    }

    func stop() { isStopped = true }

    private func endFirstAttempt(_ outcome: OwnFits.Outcome) {
        if outcome == .silence { return }
        if outcome == .fit {
            var fit = makeFit(of: deployed.flatMap { compiled($0).rules.statistics })
            fit.isSilent = true
            putInForce(FitRecord(fit, publishedAt: world.scheduler.now))
        }
        world.trace.record(world.scheduler.now, "the attempt at the first fit has ended")
        world.publish(world.published.fits.marker(hasAttemptedFirst: true))
        firstAttemptAt = world.scheduler.now
    }

    /// Acts as a reload does in a run with `OwnFits`, before the rule set `next` replaces `current`.
    func extend(for next: Int, after current: Int) {
        guard world.options.ownFits != nil else { return }
        deployed.append(next)
        let newer = makeFit(of: statistics)
        let (fits, now) = (world.published.fits, world.scheduler.now)
        guard
            var record = fits.extended(
                for: compiled(next).rules, after: compiled(current), now: now, makeFit: { newer })
        else { return }
        if world.mutation == .reloadRefits { record.fit = newer }
        putInForce(record)
    }

    private func compiled(_ number: Int) -> VersionCompatibility.CompiledVersion {
        let version = world.versions[number]
        do { return (version, try version.ruleset()) } catch { preconditionFailure("invalid rules: \(error)") }
    }

    private func putInForce(_ record: FitRecord) {
        world.trace.record(world.scheduler.now, "the fit \(record.fit.id) is published and must take effect")
        world.publish(VersionsRecord(record).encoded(group: World.group))
        published.append((record.fit, world.scheduler.now))
        world.statistics.fits += 1
    }

    private func schedule(after milliseconds: Int64) {
        world.scheduler.after(milliseconds) { [unowned self] in
            if isStopped { return }
            if !world.cluster.isDown { publishNext() }
            schedule(after: random.int64(1...random.pick([300, 4_000])))
        }
    }

    private func publishNext() {
        var fit = makeFit(of: statistics)
        // The audit of a restore has a subscriber, which must receive every change.
        fit.isSilent = !world.options.hasRestores && world.options.seed % 2 == 0
        switch random.int(0...11) {
        case 0: return write(fit, "is held back", heldBackShare: 5_000)
        case 1: return write(fit, "is for another group", group: FitPublisher.otherGroup)
        case 2:
            fit.currency = "USD"
            return write(fit, "has another currency")
        case 3:
            fit.statistics = [:]
            return write(fit, "lacks the statistics")
        case 4 where !published.isEmpty: fit = random.pick(published).fit
        default: break
        }
        putInForce(FitRecord(fit, publishedAt: world.scheduler.now))
    }

    private func makeFit(of statistics: [Statistic]) -> Fit {
        fitCount += 1
        let factor = random.int64(1...6)
        var values: [String: Decimal?] = [:]
        for statistic in statistics {
            let percent = statistic.percent.flatMap { Int64($0) } ?? 50
            values[statistic.name] = Decimal(coefficient: factor * percent, scale: statistic.type == .money ? 0 : 2)
        }
        let model = ChurnModel(
            horizon: random.pick([14, 30, 90]), r: 0.6, alpha: Double(random.int(5...60)), a: 0.6, b: 1.2,
            meanSpend: 80,
            intercept: Double(random.int(-10...10)) / 10, weights: [0.6, 0.2, -0.5, -0.25],
            anniversaryWeights: factor % 2 == 0 ? [-1.5, -0.3, -0.5] : .zero)
        return Fit(
            asOf: world.scheduler.now, customers: fitCount, historyDays: 100,
            currency: world.versions[0].money.currency,
            model: random.one(in: 5) ? nil : model, statistics: values)
    }

    private func write(_ fit: Fit, _ remark: String, group: String = World.group, heldBackShare: UInt16? = nil) {
        let now = world.scheduler.now
        let record = FitRecord(fit, publishedAt: now, heldBackShare: heldBackShare)
        world.trace.record(now, "the fit \(fit.id) is published and \(remark)")
        world.publish(VersionsRecord(record).encoded(group: group))
    }
}
