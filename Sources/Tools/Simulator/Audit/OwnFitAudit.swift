// Checks, in a run with `OwnFits`, that subscribers hear nothing of the fits: no rung or warning is announced before the
// first one, and no fit moves a customer by itself.
import Codec
import Engine
import Model
import Rules

struct OwnFitAudit {
    let world: World

    /// Checks the effects of one slice, which the engine has just applied under `version`. `previous` is the version
    /// that the slice has replaced, if it has. `writtenAt` is the true time of its batch.
    func check(_ engine: Engine, _ version: Version, after previous: Version?, writtenAt: Int64, _ location: String)
        throws(Violation)
    {
        guard let ownFits = world.options.ownFits else { return }
        let isWaiting = ownFits.outcome != .silence && writtenAt < world.fitPublisher.firstAttemptAt ?? .max
        let lacksFirstFit = ownFits.outcome == .fit && version.fit == nil
        let changesOnlyFit = previous?.with(version.fit) == version
        var reader = ByteReader(engine.effects.bytes)
        while reader.remaining > 0, let effect = try? reader.readEffect() {
            guard effect.kind == .rungChanged || effect.kind == .warningRaised else { continue }
            if isWaiting || lacksFirstFit { throw Violation("\(location): an event precedes the first fit") }
            if changesOnlyFit && effect.cause == .version { throw Violation("\(location): a fit has moved a customer") }
        }
    }
}
