// Loads the intake's state and the list of erased ids. They are two topics, and a restore or another process may write
// to both between the reads.
import Intake
import Model

extension IntakeAssignment {
    /// Returns a state that is whole, and a list that is at least as new. Refuses a group that is being restored.
    static func load(_ options: IntakeOptions, _ reader: any LogReader, _ member: GroupMember, now: Int64)
        throws(WorkerFailure) -> (IntakeState, ErasedList)
    {
        var erased = ErasedTopic(options.topics.erased)
        func readErased() throws(WorkerFailure) {
            guard options.erasure != nil else { return }
            do throws(TransportFailure) {
                _ = try retrying(member.pauseWhileBusy) { () throws(TransportFailure) in
                    try erased.refresh(reader, progress: member.pollWhileBusy)
                }
            } catch { throw .transport(error) }
        }
        func readState() throws(WorkerFailure) -> IntakeState {
            try readErased()
            return try IntakeState.read(
                TopicPartition(topic: options.topics.intake, partition: 0), reader, now: now, erased: erased.list,
                hasSeveralSources: options.sources.contains { $0.sales?.hasOtherSources == true },
                progress: member.pollWhileBusy, pause: member.pauseWhileBusy)
        }
        var state = try readState()
        if state.group == nil {
            try RestoreMarker.check(options, reader, member)
            // The restore may have finished just now. No other can begin while this process is in the group.
            state = try readState()
        }
        try readErased()
        return (state, erased.list)
    }
}
