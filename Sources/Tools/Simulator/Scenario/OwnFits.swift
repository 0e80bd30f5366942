// The runs in which rfmd makes its own fits: new shards wait for the first one, and a change of rules extends it. The
// workers are real, and `FitPublisher` stands in for the child processes that compute the fits.
import Worker

struct OwnFits {
    /// How the attempt at the first fit ends.
    enum Outcome { case fit, failure, silence }

    var outcome: Outcome
    /// How long a shard waits, in ms.
    var patience: Int64

    /// Returns true for one in five of the seeds that have fits and no restore. The random stream was chosen so that no
    /// older regression seed is among them.
    static func isEnabled(_ options: Options) -> Bool {
        options.hasFits && !options.hasRestores && SeededRandom(options.seed, 810).one(in: 5)
    }

    /// The faults destroy nothing, because a rebuilt shard does not wait. Producers stamp their records up to 3 s early,
    /// so the history and the live records overlap.
    static func adapt(_ options: inout Options) {
        let random = SeededRandom(options.seed, 92)
        let outcome = random.pick([Outcome.fit, .fit, .fit, .failure, .silence])
        options.ownFits = OwnFits(
            outcome: outcome, patience: outcome == .silence ? 3_000 : FirstFitWait.patienceMilliseconds)
        let kept: [Fault] = [
            .killAtPoint, .powerLoss, .pause, .cutOff, .brokersDown, .lostResponses, .inDoubtCommits, .slowMarkers,
            .restart, .scale,
        ]
        options.faults = options.faults.filter(kept.contains) + [.kill, .newVersion]
        (options.isEventClock, options.emitFrom, options.hasCreateTime) = (false, nil, true)
        (options.rules, options.variesInputs, options.hasEdits) = (random.pick([[0, 1, 0], [1, 0, 1]]), false, false)
        // An announced import emits events although it is backfill.
        options.waitsForOrders = false
    }
}
