// Before the intake resumes, it aborts any hanging transactions that its earlier producers left behind
// (docs/development/decisions/0010). The intake is the stage that maps and repartitions source records.
import Model

extension IntakeAssignment {
    /// Aborts transactions that the coordinator completed without writing their markers. Such transactions would block
    /// `read_committed` consumers of the events topic and of the intake's state topic.
    ///
    /// The producer is already initialised, so its predecessors cannot leave any new hanging transactions. Once a
    /// partition has been seen with no open transaction, it is therefore not checked again. This includes the
    /// dead-letter partitions, which workers also write to.
    static func abortHangingTransactions(
        _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember, _ reader: any LogReader,
        _ committer: Committer<IntakeWriter>
    ) throws(TransportFailure) {
        var open = [TopicPartition(topic: options.topics.intake, partition: 0)]
        if options.erasure != nil { open.append(TopicPartition(topic: options.topics.erased, partition: 0)) }
        if options.rules?.keepsContacts == true {
            open.append(TopicPartition(topic: options.topics.versions, partition: 0))
        }
        for index in 0..<options.partitions {
            open.append(TopicPartition(topic: options.topics.events, partition: index))
            open.append(TopicPartition(topic: options.topics.deadLetters, partition: index))
        }
        var hanging = HangingTransactions(
            committer, reader, ports.clock,
            stateTopics: [options.topics.intake, options.topics.erased, options.topics.versions],
            pause: member.pauseWhileBusy)
        while true {
            let stillOpen = try ifAvailable { () throws(TransportFailure) in try reader.openTransactions(in: open) }
            open = stillOpen ?? open
            if open.isEmpty { return }
            hanging.noteFailedCheck()
            if hanging.isOverdue {
                // An abort would fail if a partition has no leader. If this throws, the next session checks again.
                if stillOpen == nil { return try hanging.requireReadableState(in: open) }
                if try hanging.mayIgnore(open) { return }
                ports.observer.observe(.hangingTransactions(open), worker: workerNumber)
                try hanging.abort(in: open, .none)
            }
            try member.pauseWhileBusy()
        }
    }
}
