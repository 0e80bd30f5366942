// Runs the intake while it is assigned to this process: maps source records to events, one transaction at a time.
import Codec
import Intake
import Model

final class IntakeAssignment {
    private var options: IntakeOptions
    private let ports: IntakePorts
    private let member: GroupMember
    private let control: WorkerControl
    private let reader: any LogReader
    private let membership: any Membership
    private let committer: Committer<IntakeWriter>
    private let memory: IntakeMemory
    private let placement: KeyPlacement
    private var mapper: IntakeMapper
    private var records = SourceRecords([])
    /// The next offset to read in each partition, by source topic. `savePositions` updates it from `records`.
    private var positions: [String: [Int64]] = [:]
    /// The sources whose current offsets have not been written to the state topic yet.
    private var unwritten: Set<String> = []
    /// The read-until time that was last written to the state topic.
    private var readUntil: Int64?
    /// True while the state topic is empty. The first batch then writes the format version and the group.
    private var needsHead: Bool
    /// Whether the partitioner has been written to the state topic. That happens with the first event.
    private var hasPlacement: Bool
    /// When the last successful request for partition counts was made, in ms. The read-until time must not pass it,
    /// because a partition may have been added since.
    private var countedAt = Int64.min
    private var isMarkDue = true
    private var nextLookAt: Int64 = 0
    private var nextStatusAt: Int64 = 0
    private var problem = Reminder()
    private var silence = InputSilence()
    /// Why the next record cannot be mapped yet, such as a schema that is unavailable.
    private var waitsFor: String?
    /// The number of events committed during this assignment.
    private var events: UInt64 = 0
    /// The counts from before the current mapper was created, including this process's earlier assignments.
    private var earlier: IntakeStatus

    /// How often partition counts are refreshed and the read-until time is written, in ms. Customers' timers fire only
    /// when that time has passed them.
    private static let markMilliseconds: Int64 = 500
    /// The limits on one transaction.
    private static let mostRecords = 20_000
    private static let mostBytes = 8 << 20

    /// Takes over the intake. Fences the previous owner's producer, and then loads the state that it committed.
    init(
        _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember, _ control: WorkerControl,
        _ reader: any LogReader, _ membership: any Membership
    ) throws(WorkerFailure) {
        (self.options, self.ports, self.member, self.control) = (options, ports, member, control)
        (self.reader, self.membership) = (reader, membership)
        do throws(TransportFailure) {
            let sink = try ports.sink()
            committer = Committer(
                sink: sink, writer: IntakeWriter(sink, topics: options.topics, partitions: options.partitions),
                lane: ports.lanes.lane("committer-in", .normal), clock: ports.clock, limit: options.commitMilliseconds,
                wake: member.source.wake)
        } catch { throw .transport(error) }
        do throws(WorkerFailure) {
            try IntakeAssignment.begin(committer, member, control)
            do throws(TransportFailure) {
                try IntakeAssignment.endLeftOpen(options, ports, member, reader, committer)
            } catch { throw .transport(error) }
            let pause = { () throws(TransportFailure) in try member.pauseWhileBusy() }
            let memory = try IntakeMemory.read(
                TopicPartition(topic: options.topics.intake, partition: 0), reader, now: ports.clock.now(),
                progress: member.serveWhileBusy, pause: pause)
            try IntakeAssignment.check(memory, options, reader, pause)
            let told = try FirstKeys(reader, progress: member.serveWhileBusy, pause: pause).placement(
                in: options.directInputs, partitions: options.partitions, fixed: memory.placement)
            (self.memory, placement) = (memory, told)
        } catch {
            committer.stop()
            throw error
        }
        mapper = IntakeMapper(options, memory.owners, ports.schemas?(), placement)
        earlier = control.board.status.intake ?? IntakeStatus()
        needsHead = memory.isNew
        hasPlacement = memory.placement != nil
        readUntil = memory.readUntil
        positions = memory.positions
        do throws(WorkerFailure) { try lookForPartitions() } catch {
            committer.stop()
            throw error
        }
    }

    /// Checks that the stored state belongs to this group, that no former source is now a direct input, and that the
    /// events topic has not been deleted.
    private static func check(
        _ memory: IntakeMemory, _ options: IntakeOptions, _ reader: any LogReader,
        _ pause: () throws(TransportFailure) -> Void
    ) throws(WorkerFailure) {
        let (own, events) = (options.topics.intake, options.topics.events)
        if let group = memory.group, group != options.group {
            throw .refused(
                "the topic '\(own)' belongs to the group '\(group)': give this group its own topics (outputs.topics: events, intake)"
            )
        }
        if let direct = options.directInputs.first(where: { memory.positions[$0] != nil }) {
            throw .refused(
                "the input '\(direct)' went through the intake before, so reading it directly would count its records twice: set intake: true"
            )
        }
        if memory.placement == nil { return }
        do throws(TransportFailure) {
            for index in 0..<options.partitions {
                let partition = TopicPartition(topic: events, partition: index)
                if try retrying(pause, { () throws(TransportFailure) in try reader.range(of: partition) }).end > 0 {
                    return
                }
            }
        } catch { throw .transport(error) }
        throw .refused(
            "the topic '\(events)' was deleted, but '\(own)' shows that the intake wrote events to it. To read all sources again, "
                + "delete '\(own)' too, or configure other topics (outputs.topics: events, intake)")
    }

    private static func begin(
        _ committer: Committer<IntakeWriter>, _ member: GroupMember, _ control: WorkerControl
    ) throws(WorkerFailure) {
        do throws(TransportFailure) {
            committer.initialize()
            while try committer.takeReport() == nil {
                try member.serveWhileBusy()
                member.source.wait(timeout: 20)
            }
        } catch { throw .transport(error) }
    }

    // MARK: Start offsets

    /// Refreshes the partition counts. On the first call, or if a source has gained partitions, it assigns all
    /// partitions again.
    private func lookForPartitions() throws(WorkerFailure) {
        let askedAt = ports.clock.now()
        defer { nextLookAt = ports.clock.elapsed() + IntakeAssignment.markMilliseconds }
        let counts: [String: Int32]
        do throws(TransportFailure) {
            counts = try records.inputs.isEmpty ? retrying(pause, ports.partitionCounts) : ports.partitionCounts()
        } catch {
            // Keep reading the known partitions until the next attempt.
            if case .retriable = error { return }
            throw .transport(error)
        }
        (countedAt, isMarkDue) = (askedAt, true)
        let names = options.sources.map(\.topic)
        let isNew = names.contains { Int(counts[$0] ?? 0) > (records.inputs.isEmpty ? 0 : positions[$0]?.count ?? 0) }
        if !isNew && !records.inputs.isEmpty { return }
        records.letGo(release: member.source.release)
        member.source.unassign()
        keepPositions()
        var all: [(TopicPartition, Int64)] = []
        for name in names {
            var offsets: [Int64]
            let isKnown = positions[name] != nil
            if let known = positions[name] {
                offsets = known
            } else if let count = counts[name] {
                offsets = try directPositions(of: name, count)
            } else {
                throw .transport(.retriable("the topic '\(name)' is not known to the brokers"))
            }
            // A recreated topic may have fewer partitions.
            if options.rebuilds && !control.hasRecovered, let count = counts[name], Int(count) < offsets.count {
                offsets.removeSubrange(Int(count)...)
            }
            // A broker that has just started may not know all partitions yet. Those with a stored offset exist
            // nevertheless.
            for partition in 0..<max(Int(counts[name] ?? 0), offsets.count) {
                let place = TopicPartition(topic: name, partition: Int32(partition))
                // A partition that was added to a known source starts at offset 0, so that records already deleted from
                // it are reported as lost.
                let position = try begin(place, at: partition < offsets.count ? offsets[partition] : isKnown ? 0 : nil)
                if partition < offsets.count { offsets[partition] = position } else { offsets.append(position) }
                all.append((place, position))
            }
            // Store the offsets even if nothing has been read yet, so that records deleted from now on are detected as
            // lost.
            if positions[name] != offsets { unwritten.insert(name) }
            positions[name] = offsets
        }
        records = SourceRecords(all)
        do throws(TransportFailure) {
            try member.source.assign(Dictionary(uniqueKeysWithValues: all))
        } catch { throw .transport(error) }
    }

    /// Returns the offsets at which the shards stopped, if the topic used to be a direct input. They have already
    /// counted the earlier records.
    private func directPositions(of topic: String, _ partitions: Int32) throws(WorkerFailure) -> [Int64] {
        let all = (0..<partitions).map { TopicPartition(topic: topic, partition: $0) }
        let known = try IntakeAssignment.whereShardsLeftOff(all, options, ports, member, reader)
        if known.isEmpty { return [] }
        ports.observer.observe(.sourceTakenOver(topic: topic), worker: IntakeAssignment.workerNumber)
        var offsets: [Int64] = []
        for partition in all {
            if let position = known[partition] {
                offsets.append(position)
            } else {
                offsets.append(try begin(partition, at: nil))
            }
        }
        return offsets
    }

    /// Returns the offset at which to start reading. That is the log start offset if `position` is nil. Otherwise
    /// `position` must still be within the partition's range.
    private func begin(_ partition: TopicPartition, at position: Int64?) throws(WorkerFailure) -> Int64 {
        let range: (first: Int64, end: Int64)
        do throws(TransportFailure) {
            range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
        } catch { throw .transport(error) }
        guard let position else { return range.first }
        if position >= range.first && position <= range.end { return position }
        // `--rebuild` accepts data loss only the first time that this process takes over the intake, and not any later
        // loss.
        if options.rebuilds && !control.hasRecovered {
            ports.observer.observe(
                .sourceLost(partition, from: position, to: range.first), worker: IntakeAssignment.workerNumber)
            return range.first
        }
        let lost =
            position < range.first
            ? "the records \(position) to \(range.first - 1) of \(partition) were deleted before the intake had read them: raise its retention.ms"
            : "\(partition) ends at \(range.end), but was read up to \(position): it was deleted and recreated, or lost records"
        throw .refused("\(lost). 'rfmd run --rebuild' accepts the loss and continues with the remaining records")
    }

    /// The worker index that identifies the intake in log events. Real workers count from 0.
    static let workerNumber = -1

    private func pause() throws(TransportFailure) { try member.pauseWhileBusy() }

    private func keepPositions() {
        for input in records.inputs {
            positions[input.partition.topic]?[Int(input.partition.partition)] = input.position
        }
    }

    // MARK: Main loop

    /// Runs one loop iteration. Returns false if there was nothing to do.
    func goRound() throws(WorkerFailure) -> Bool {
        do throws(TransportFailure) {
            if let report = try committer.takeReport() {
                events += UInt64(report.events)
                control.board.update { $0.totals.sent.add(report.sent) }
                if report.truncated > 0 {
                    ports.observer.observe(.truncated(letters: report.truncated), worker: IntakeAssignment.workerNumber)
                }
            }
            let didRead = try records.read(from: member.source)
            publish()
            guard committer.isIdle else { return didRead }
            if ports.clock.elapsed() >= nextLookAt { try look() }
            let batch = try makeBatch()
            if batch.isEmpty { return didRead }
            committer.commit(batch)
            return true
        } catch {
            throw .transport(error)
        }
    }

    private func look() throws(TransportFailure) {
        do throws(WorkerFailure) { try lookForPartitions() } catch {
            switch error {
            case .transport(.missing(let text)): throw .missing("a source has new partitions: \(text)")
            case .transport(let failure): throw failure
            case .refused(let text), .misconfigured(let text), .defect(let text): throw .fatal(text)
            }
        }
    }

    /// Maps the buffered records, merged by timestamp, into the batch for the next transaction.
    private func makeBatch() throws(TransportFailure) -> IntakeBatch {
        var batch = IntakeBatch()
        let now = IntakeMapper.Now(ports.clock)
        if needsHead {
            batch.notes += [.format(IntakeNote.formatNumber), .group(options.group)]
            needsHead = false
        }
        // Compute the read-until time before mapping more records, so that it covers only committed events.
        note(records.endedAt(member.source).map { min($0, countedAt) }, &batch)
        var changed = batch.notes.isEmpty ? [] : records.passMarkers()
        var count = 0
        while count < IntakeAssignment.mostRecords, batch.bytes.count + batch.letterBytes < IntakeAssignment.mostBytes {
            guard let index = records.next(reading: now.reading, member.source) else {
                if try records.read(from: member.source) { continue }
                break
            }
            let run = records.run(of: index, reading: now.reading, most: IntakeAssignment.mostRecords - count)
            let partition = records.inputs[index].partition
            let (done, reason) = mapper.take(run, of: partition, now, headers: member.source.headers, into: &batch)
            noteWait(reason, of: partition, at: done < run.count ? run[run.startIndex + done].offset : 0)
            if done > 0 {
                records.finish(done, of: index, release: member.source.release)
                changed.insert(index)
                count += done
            }
            if done < run.count { break }
        }
        if !changed.isEmpty {
            keepPositions()
            unwritten.formUnion(changed.map { records.inputs[$0].partition.topic })
        }
        // Commit the offsets of all partitions of a source together, to the consumer group as well. Otherwise a lag
        // monitor would miss the partitions that were never read.
        let told = records.inputs.filter { unwritten.contains($0.partition.topic) }
        if !told.isEmpty {
            batch.inputs = InputPositions(positions: told.map { ($0.partition, $0.position) }, membership: membership)
        }
        batch.notes += unwritten.sorted().map { .positions(source: $0, positions[$0] ?? []) }
        unwritten = []
        if !hasPlacement && !batch.events.isEmpty {
            batch.notes.append(.placement(placement))
            hasPlacement = true
        }
        batch.notes += memory.owners.takeNotes()
        return batch
    }

    /// Stores and logs why the record at `offset` cannot be mapped yet. `reason` is nil if no record is blocked.
    private func noteWait(_ reason: String?, of partition: TopicPartition, at offset: Int64) {
        waitsFor = reason
        if let reason {
            if !problem.isDue(at: ports.clock.elapsed()) { return }
            ports.observer.observe(
                .intakeWaits(partition, offset: offset, reason: reason), worker: IntakeAssignment.workerNumber)
        } else {
            _ = problem.end()
        }
    }

    /// Applies new mappings for the same sources to all records that have not been mapped yet.
    func take(_ next: IntakeOptions) {
        tell(isLast: true)
        earlier = counts
        options = next
        mapper = IntakeMapper(next, memory.owners, ports.schemas?(), placement)
    }

    private var counts: IntakeStatus {
        var status = earlier
        status.used += mapper.used
        status.unused.add(mapper.unused)
        return status
    }

    private func note(_ endedAt: Int64?, _ batch: inout IntakeBatch) {
        // The time may also move backwards, if the clock was ahead and has been corrected.
        if let endedAt, endedAt != readUntil, records.hasWaiting || isMarkDue {
            readUntil = endedAt
            isMarkDue = false
            batch.notes.append(.readUntil(endedAt))
        }
    }

    private func publish() {
        let now = ports.clock.elapsed()
        if now < nextStatusAt { return }
        nextStatusAt = now + 200
        committer.serve()
        tell(isLast: false)
        let sources = records.inputs.map(\.partition)
        let event = silence.event(of: sources, at: now, reading: ports.clock.now(), end: member.source.end)
        if let event { ports.observer.observe(event, worker: IntakeAssignment.workerNumber) }
        var status = counts
        (status.isHere, status.readUntil) = (true, readUntil)
        (status.sources, status.lag) = records.inputs.lag(member.source)
        status.waitsSince = status.lag == 0 ? nil : records.waitsSince ?? readUntil
        status.problem = waitsFor
        status.events += events
        control.board.update { $0.intake = status }
    }

    private func tell(isLast: Bool) {
        for event in mapper.telling.events(at: ports.clock.elapsed(), isLast: isLast) {
            ports.observer.observe(event, worker: IntakeAssignment.workerNumber)
        }
    }

    // MARK: Shutdown

    /// Waits briefly for the commit in progress. Otherwise the next owner would abort it and map the same records
    /// again.
    func finish() {
        let until = ports.clock.elapsed() + 5_000
        while committer.hasBatch && ports.clock.elapsed() < until {
            control.board.tick()
            member.source.wait(timeout: 20)
            do throws(TransportFailure) { _ = try committer.takeReport() } catch { break }
        }
    }

    /// Stops the producer, even in the middle of a transaction, and discards the buffered records.
    func letGo() {
        nextStatusAt = 0
        publish()
        tell(isLast: true)
        control.board.update {
            $0.intake?.isHere = false
            $0.intake?.problem = nil
        }
        records.letGo(release: member.source.release)
        committer.stop()
        let until = ports.clock.elapsed() + 5_000
        while !committer.hasEnded && ports.clock.elapsed() < until {
            control.board.tick()
            member.source.wait(timeout: 20)
        }
    }
}
