// Before anything is recovered, what a broker left open of an earlier life of this worker is ended (docs/development/decisions/0010).
import Model
import Rules

extension AssignmentRecovery {
    /// Markers are written within moments; a transaction that is open for so many ms may have lost its own.
    private static let leftOpenMilliseconds: Int64 = 5_000
    /// The abort that is to end the open transaction may be left without its markers, too.
    private static let mostAborts = 3

    /// Committed positions of the inputs, as soon as they are stable and no transaction is open where these shards write.
    ///
    /// This producer is initialized, so its coordinator knows of no open transaction of its name. What stays open all the same is either
    /// another member's, who has yet to end it, or it is this producer's own, completed without its markers: then no recovery could read
    /// on behind it, and the next commit would show it. An aborted transaction in the same places ends the latter and does nothing to the former.
    /// When it is not known whether something is open, or some still is after a few tries, the recovery goes on: it waits for the end of its
    /// journal in any case.
    func stablePositions() throws(WorkerFailure) -> [TopicPartition: Int64] {
        if inputs.isEmpty { return [:] }
        let ladders = life.current.rules.ladders.map(\.source.name)
        let outputs = life.options.topics.partitions(shards: shards, ladders: ladders)
        let clock = life.ports.clock
        var since = clock.elapsed()
        var looks = 0
        var abortsLeft = AssignmentRecovery.mostAborts
        while true {
            let open: [TopicPartition]?
            let committed: [TopicPartition: Int64]?
            do throws(TransportFailure) {
                open = try known { () throws(TransportFailure) in try life.reader.openTransactions(in: outputs) }
                committed = try known { () throws(TransportFailure) in try life.member.source.committed(inputs) }
            } catch { throw .transport(error) }
            if let committed, open?.isEmpty == true { return committed }
            looks += 1
            // Two looks at least: a single question may take these seconds by itself, and says how things were when it was asked.
            let isLate = looks > 1 && clock.elapsed() - since >= AssignmentRecovery.leftOpenMilliseconds
            if isLate, let committed, open == nil || abortsLeft == 0 { return committed }
            if isLate && abortsLeft > 0 {
                try abortLeftOpen(open ?? [], committed == nil ? inputs : [])
                abortsLeft -= 1
                (since, looks) = (clock.elapsed(), 0)
            }
            do throws(TransportFailure) { try context.pause() } catch { throw .transport(error) }
        }
    }

    /// nil if the brokers cannot say it now: they are asked again.
    private func known<Answer>(_ ask: () throws(TransportFailure) -> Answer) throws(TransportFailure) -> Answer? {
        do throws(TransportFailure) { return try ask() } catch {
            switch error {
            case .retriable, .missing: return nil
            case .abort, .fatal, .fenced, .denied: throw error
            }
        }
    }

    /// Aborts a transaction with a message in each of the `open` partitions, and with any positions of `inputs`: with it ends the one that was left
    /// open in the same places.
    private func abortLeftOpen(_ open: [TopicPartition], _ inputs: [TopicPartition]) throws(WorkerFailure) {
        life.observe(.leftOpen(open))
        life.committer.abort(in: open, InputPositions(positions: inputs.map { ($0, 0) }, membership: membership))
        let until = life.ports.clock.elapsed() + Limits.drainMilliseconds
        do throws(TransportFailure) {
            while try life.committer.takeReport() == nil {
                if life.ports.clock.elapsed() > until {
                    throw .abort("what was left open could not be aborted in \(Limits.drainMilliseconds / 1_000) s")
                }
                try context.pause()
            }
        } catch { throw .transport(error) }
    }
}
