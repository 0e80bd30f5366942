// Before the intake goes on, what a broker left open of its earlier transactions is ended (docs/development/decisions/0010).
import Model

extension IntakeAssignment {
    /// As in a recovery of shards (`AssignmentRecovery.stablePositions`).
    private static let leftOpenMilliseconds: Int64 = 5_000
    private static let mostAborts = 3

    /// Ends transactions that were completed without their markers: nobody could read the events behind them, nor what the intake remembers.
    ///
    /// The producer is initialized, so no further one can be left open. A partition that was seen without any is done with, also that of dead letters,
    /// where workers write too. An aborted transaction in the same places ends what this producer left there, and does nothing to another's.
    static func endLeftOpen(
        _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember, _ reader: any LogReader,
        _ committer: Committer<IntakeWriter>
    ) throws(TransportFailure) {
        var open = [TopicPartition(topic: options.topics.intake, partition: 0)]
        for index in 0..<options.partitions {
            open.append(TopicPartition(topic: options.topics.events, partition: index))
            open.append(TopicPartition(topic: options.topics.deadLetters, partition: index))
        }
        var since = ports.clock.elapsed()
        var (looks, aborts) = (0, 0)
        while true {
            var isKnown = true
            do throws(TransportFailure) { open = try reader.openTransactions(in: open) } catch {
                switch error {
                case .retriable, .missing: isKnown = false
                case .abort, .fatal, .fenced, .denied: throw error
                }
            }
            if open.isEmpty { return }
            looks += 1
            if looks > 1 && ports.clock.elapsed() - since >= leftOpenMilliseconds {
                if !isKnown || aborts == mostAborts { return }
                ports.observer.observe(.leftOpen(open), worker: workerNumber)
                committer.abort(in: open, .none)
                let until = ports.clock.elapsed() + Limits.drainMilliseconds
                while try committer.takeReport() == nil {
                    if ports.clock.elapsed() > until {
                        throw .abort("what was left open could not be aborted in \(Limits.drainMilliseconds / 1_000) s")
                    }
                    try member.pauseWhileBusy()
                }
                aborts += 1
                (since, looks) = (ports.clock.elapsed(), 0)
            }
            try member.pauseWhileBusy()
        }
    }
}
