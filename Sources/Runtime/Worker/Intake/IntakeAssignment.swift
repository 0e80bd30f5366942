// The time in which this process has the intake: records of the sources become events, a transaction at a time.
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
    /// The next offset to read of each partition of a source: `records` has what is read of them.
    private var positions: [String: [Int64]] = [:]
    /// Sources whose positions are not written down as they are.
    private var unwritten: Set<String> = []
    /// What was last written down.
    private var readUntil: Int64?
    /// Nothing was written down yet, not even in which format.
    private var needsHead: Bool
    /// How customers are placed is written down with the first event.
    private var hasPlacement: Bool
    /// When the sources were known to have no partitions but those that are read, ms: of a later instant nobody can say that all was read.
    private var countedAt = Int64.min
    private var isMarkDue = true
    private var nextLookAt: Int64 = 0
    private var nextStatusAt: Int64 = 0
    private var problem = Reminder()
    private var silence = InputSilence()
    /// What the next record needs that is not there, as a schema.
    private var waitsFor: String?
    /// What was committed in this turn.
    private var events: UInt64 = 0
    /// Counted before this mapper began, also in earlier turns of this process.
    private var earlier: IntakeStatus

    /// Partitions are counted, and the instant up to which all was read is written down, so often, ms: deadlines wait for it.
    private static let markMilliseconds: Int64 = 500
    /// The bounds of one transaction.
    private static let mostRecords = 20_000
    private static let mostBytes = 8 << 20

    /// Takes the intake over: whoever had it before can commit nothing any more, and what he committed is known.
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

    /// What is remembered must be this group's, and what it speaks of must be there.
    private static func check(
        _ memory: IntakeMemory, _ options: IntakeOptions, _ reader: any LogReader,
        _ pause: () throws(TransportFailure) -> Void
    ) throws(WorkerFailure) {
        let (own, events) = (options.topics.intake, options.topics.events)
        if let group = memory.group, group != options.group {
            throw .refused(
                "the topic '\(own)' is that of the group '\(group)': give this one topics of its own (outputs.topics: events, intake)"
            )
        }
        if let direct = options.directInputs.first(where: { memory.positions[$0] != nil }) {
            throw .refused(
                "the input '\(direct)' went through the intake before. Read directly, its records would be counted once more. Add to it: intake: true"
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
            "the topic '\(events)' was deleted, and '\(own)' says that the sources were read into it: delete '\(own)' too, or name others "
                + "(outputs.topics: events, intake), and all sources are read anew")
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

    // MARK: Where reading begins

    /// Reads also what sources have by now that they had not when they were last looked at.
    private func lookForPartitions() throws(WorkerFailure) {
        let askedAt = ports.clock.now()
        defer { nextLookAt = ports.clock.elapsed() + IntakeAssignment.markMilliseconds }
        let counts: [String: Int32]
        do throws(TransportFailure) {
            counts = try records.inputs.isEmpty ? retrying(pause, ports.partitionCounts) : ports.partitionCounts()
        } catch {
            // What is known is read on meanwhile.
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
                throw .transport(.retriable("the topic '\(name)' is not known to its brokers"))
            }
            // One that was made anew may have fewer.
            if options.rebuilds && !control.hasRecovered, let count = counts[name], Int(count) < offsets.count {
                offsets.removeSubrange(Int(count)...)
            }
            // Brokers that have just started may not know all partitions yet: those that were read are there all the same.
            for partition in 0..<max(Int(counts[name] ?? 0), offsets.count) {
                let place = TopicPartition(topic: name, partition: Int32(partition))
                // One that was added since is read from its first record on, or its loss is told.
                let position = try begin(place, at: partition < offsets.count ? offsets[partition] : isKnown ? 0 : nil)
                if partition < offsets.count { offsets[partition] = position } else { offsets.append(position) }
                all.append((place, position))
            }
            // Also where nothing was read yet: what is deleted from here on is lost, and must not go unnoticed.
            if positions[name] != offsets { unwritten.insert(name) }
            positions[name] = offsets
        }
        records = SourceRecords(all)
        do throws(TransportFailure) {
            try member.source.assign(Dictionary(uniqueKeysWithValues: all))
        } catch { throw .transport(error) }
    }

    /// Where shards left off, if this was a direct input before: what they read is counted.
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

    /// A partition that was never read begins where it does; one that was must still hold what comes next.
    private func begin(_ partition: TopicPartition, at position: Int64?) throws(WorkerFailure) -> Int64 {
        let range: (first: Int64, end: Int64)
        do throws(TransportFailure) {
            range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
        } catch { throw .transport(error) }
        guard let position else { return range.first }
        if position >= range.first && position <= range.end { return position }
        // A loss that comes later than the first start of the intake in this process was accepted by nobody.
        if options.rebuilds && !control.hasRecovered {
            ports.observer.observe(
                .sourceLost(partition, from: position, to: range.first), worker: IntakeAssignment.workerNumber)
            return range.first
        }
        let lost =
            position < range.first
            ? "the records \(position) to \(range.first - 1) of \(partition) were deleted before the intake had read them: raise its retention.ms"
            : "\(partition) ends at \(range.end), but was read up to \(position): it was deleted and made anew, or lost records"
        throw .refused("\(lost). 'rfmd run --rebuild' accepts that, and goes on with what it holds")
    }

    /// In the log, where workers count from 0.
    static let workerNumber = -1

    private func pause() throws(TransportFailure) { try member.pauseWhileBusy() }

    private func keepPositions() {
        for input in records.inputs {
            positions[input.partition.topic]?[Int(input.partition.partition)] = input.position
        }
    }

    // MARK: Rounds

    /// False if there was nothing to do.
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
            case .transport(.missing(let text)): throw .missing("a source has got further partitions: \(text)")
            case .transport(let failure): throw failure
            case .refused(let text), .misconfigured(let text), .defect(let text): throw .fatal(text)
            }
        }
    }

    /// The events of what has arrived, as far as its turn has come.
    private func makeBatch() throws(TransportFailure) -> IntakeBatch {
        var batch = IntakeBatch()
        let now = IntakeMapper.Now(ports.clock)
        if needsHead {
            batch.notes += [.format(IntakeNote.formatNumber), .group(options.group)]
            needsHead = false
        }
        // Before anything more is taken: this is true of what is committed.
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
        // All partitions of a source together, also in the group: a monitor would miss those that were never read.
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

    /// `reason`: why the record there cannot be read yet; nil if none waits.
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

    /// Another way to read the same sources: for every record that is not an event yet.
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
        // Also an earlier instant than before: the clock was ahead then, and was set right.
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

    // MARK: The end

    /// Waits a little for what is under way: the next owner would abort it, and begin with the same records.
    func finish() {
        let until = ports.clock.elapsed() + 5_000
        while committer.hasBatch && ports.clock.elapsed() < until {
            control.board.tick()
            member.source.wait(timeout: 20)
            do throws(TransportFailure) { _ = try committer.takeReport() } catch { break }
        }
    }

    /// Gives the producer up, whatever it is doing, and forgets what was read.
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
