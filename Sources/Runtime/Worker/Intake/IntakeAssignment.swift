// Runs the intake while the consumer group assigns it to this process. The intake maps records from source topics to
// rfmd's events and repartitions them by customer, one transaction at a time. The workers then apply those events to
// their shards, each of which is the customer state of one partition. A direct input is a topic that the shards read
// themselves, without the intake.
//
// The intake stores its progress in a compacted state topic. The stored progress includes the read-until time, a
// watermark up to which every source has been read completely.
import Codec
import Intake
import Model
import Threads

final class IntakeAssignment {
    private var options: IntakeOptions
    private let ports: IntakePorts
    private let member: GroupMember
    private let control: WorkerControl
    private let reader: any LogReader
    private let membership: any Membership
    private let committer: Committer<IntakeWriter>
    private let state: IntakeState
    private let partitioner: KeyPartitioner
    /// Handles customer merges and erasures. Nil unless `identity` or `erasure` is configured.
    private let identity: IntakeIdentity?
    private var mapper: IntakeMapper
    private var records = SourceRecords([])
    /// The next offset to read in each partition, by source topic. `updateSourceOffsets` copies them from `records`.
    private var sourceOffsets: [String: [Int64]] = [:]
    /// The sources whose current offsets have not been written to the state topic yet.
    private var unsavedSources: Set<String> = []
    /// Whether `--rebuild` has accepted a recreated source, and the state topic does not say so yet.
    private var hasUnsavedReplacement = false
    /// The read-until time that was last written to the state topic.
    private var readUntil: Int64?
    /// True while the state topic is empty. The first batch then writes the format version and the group.
    private var needsPreamble: Bool
    /// Whether the partitioner has been written to the state topic. That happens with the first event.
    private var hasStoredPartitioner: Bool
    /// The time of the last successful partition count request, in ms. The read-until time must not advance beyond it,
    /// because a partition may have been added since then.
    private var partitionsCountedAt = Int64.min
    private var isReadUntilDue = true
    private var nextRefreshAt: Int64 = 0
    private var nextStatusAt: Int64 = 0
    private var blockedReminder = Reminder()
    private var unresponsiveInputDetector = UnresponsiveInputDetector()
    /// The reason why the next record cannot be mapped yet, for example because its schema is unavailable.
    private var blockedReason: String?
    /// The counts from before the current mapper was created, including this process's earlier assignments.
    private var previousCounts: IntakeStatus
    /// The counts as of the latest commit. Only these are published, because the records of a batch that fails are
    /// mapped again.
    private var committedCounts: IntakeStatus

    /// How often partition counts are refreshed and the read-until time is written, in ms. The interval matters because
    /// a time-based change to a customer is made only after the read-until time has passed the moment at which the
    /// change is due.
    private static let refreshMilliseconds: Int64 = 500
    /// The limits on one transaction. Its fixed cost in librdkafka equals that of thousands of records.
    private static let maxRecords = 60_000
    private static let maxBytes = 8 << 20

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
                executor: ports.executors.makeExecutor("committer-in", .normal), clock: ports.clock,
                timeout: options.commitMilliseconds, wake: member.source.wake)
        } catch { throw .transport(error) }
        do throws(WorkerFailure) {
            try IntakeAssignment.fence(with: committer, member)
            do throws(TransportFailure) {
                try IntakeAssignment.abortHangingTransactions(options, ports, member, reader, committer)
            } catch { throw .transport(error) }
            let pause = { () throws(TransportFailure) in try member.pauseWhileBusy() }
            let report = LoadReport(to: control.statusStore, committer, ports.clock)
            defer { report.end() }
            var (state, erased) = try IntakeAssignment.load(
                options, reader, member, now: ports.clock.now(), loaded: report.note)
            try IntakeAssignment.check(state, options, reader, pause)
            var partitionedInputs = options.directInputs
            if state.partitioner == nil {
                partitionedInputs += try IntakeAssignment.formerDirectInputs(options, ports, member, reader)
            }
            let detected = try PartitionerDetector(reader, progress: member.pollWhileBusy, pause: pause).partitioner(
                in: partitionedInputs, partitions: options.partitions, stored: state.partitioner)
            identity = try IntakeIdentity(
                options, state, erased, isRebuild: options.allowsRebuild && !control.hasRecovered)
            (state.aliases, state.book) = ([:], [:])
            (self.state, partitioner) = (state, detected)
        } catch {
            committer.stop()
            throw error
        }
        let watch = SourceWatch(options.watch, records: state.watchRecords, now: ports.clock.now())
        mapper = IntakeMapper(options, state.owners, ports.schemas?(), partitioner, identity: identity, watch: watch)
        mapper.noteAnonymisedSwitches(now: ports.clock.now())
        previousCounts = control.statusStore.status.intake ?? IntakeStatus()
        committedCounts = previousCounts
        if let counts = previousCounts.identity { identity?.router.counts = counts }
        needsPreamble = state.isNew
        hasStoredPartitioner = state.partitioner != nil
        readUntil = state.readUntil
        sourceOffsets = state.startPositions(relay: options.topics.relay)
        identity?.router.sourceOffsets = { [unowned self] in records.offsets }
        do throws(WorkerFailure) { try refreshPartitions() } catch {
            committer.stop()
            if case .refused = error { try Self.requireCurrent(state, options, reader, member, now: ports.clock.now()) }
            throw error
        }
        // A rebuild accepts that orders are lost, but a pull can fetch them again.
        if options.allowsRebuild && !control.hasRecovered {
            watch.notePulls(watch.pullMarks.mapValues { _ in PullMark() }, now: ports.clock.now())
        }
        ports.pulls?.begin(watch.pullMarks)
    }

    // MARK: Start offsets

    /// Refreshes the partition counts. On the first call, or if a source has gained partitions, it assigns all
    /// partitions again.
    private func refreshPartitions() throws(WorkerFailure) {
        let requestedAt = ports.clock.now()
        defer { nextRefreshAt = ports.clock.elapsed() + IntakeAssignment.refreshMilliseconds }
        var counts: [String: Int32]
        do throws(TransportFailure) {
            counts = try records.inputs.isEmpty ? retrying(pause, ports.partitionCounts) : ports.partitionCounts()
        } catch {
            // Keep reading the known partitions until the next attempt.
            if case .retriable = error { return }
            throw .transport(error)
        }
        (partitionsCountedAt, isReadUntilDue) = (requestedAt, true)
        let relay = options.identity.map { _ in options.topics.relay }
        if let relay { counts[relay] = options.partitions }
        let names = options.sources.map(\.topic) + (relay.map { [$0] } ?? [])
        let hasNewPartitions = names.contains {
            Int(counts[$0] ?? 0) > (records.inputs.isEmpty ? 0 : sourceOffsets[$0]?.count ?? 0)
        }
        if !hasNewPartitions && !records.inputs.isEmpty { return }
        records.discard(release: member.source.release)
        member.source.unassign()
        updateSourceOffsets()
        var all: [(TopicPartition, Int64)] = []
        for name in names {
            var offsets: [Int64]
            let isKnown = sourceOffsets[name] != nil
            if let known = sourceOffsets[name] {
                offsets = known
            } else if identity != nil && [relay, options.topics.requests].contains(name) && counts[name] != nil {
                offsets = []
            } else if let count = counts[name] {
                offsets = try formerDirectOffsets(of: name, count)
            } else {
                throw .transport(.retriable("the topic '\(name)' was not found on the brokers"))
            }
            // A recreated topic may have fewer partitions.
            if options.allowsRebuild && !control.hasRecovered, let count = counts[name], Int(count) < offsets.count {
                offsets.removeSubrange(Int(count)...)
            }
            // The stored fingerprints belong to the stored offsets, so they say nothing once reading has begun.
            let stored = records.inputs.isEmpty ? offsets : []
            let replaced = try state.replacedPartitions(of: name, readUpTo: stored, reader, member)
            // A broker that has just started may not know all partitions yet. Any partition with a stored offset is
            // known to exist.
            for partition in 0..<max(Int(counts[name] ?? 0), offsets.count) {
                let topicPartition = TopicPartition(topic: name, partition: Int32(partition))
                // A partition that was added to a known source starts at offset 0, so that records already deleted from
                // it are reported as lost.
                let position = try begin(
                    topicPartition, at: partition < offsets.count ? offsets[partition] : isKnown ? 0 : nil,
                    replacement: replaced[topicPartition])
                if partition < offsets.count { offsets[partition] = position } else { offsets.append(position) }
                all.append((topicPartition, position))
            }
            // Store the offsets even if nothing has been read yet, so that records deleted from now on are detected as
            // lost. A restored state, which has no read-until time, has not been committed to the group yet.
            if sourceOffsets[name] != offsets || readUntil == nil { unsavedSources.insert(name) }
            sourceOffsets[name] = offsets
        }
        records = SourceRecords(all.filter { $0.0.topic != relay }, relay: all.filter { $0.0.topic == relay })
        do throws(TransportFailure) {
            try member.source.assign(Dictionary(uniqueKeysWithValues: all))
        } catch { throw .transport(error) }
    }

    /// Returns the offsets at which the shards stopped, if the topic used to be a direct input. The shards have already
    /// counted the earlier records.
    private func formerDirectOffsets(of topic: String, _ partitions: Int32) throws(WorkerFailure) -> [Int64] {
        let all = (0..<partitions).map { TopicPartition(topic: topic, partition: $0) }
        let known = try IntakeAssignment.offsetsReadByShards(all, options, ports, member, reader)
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

    /// Returns the offset at which to start reading. This is `position`, or the log start offset if `position` is nil.
    /// If `position` is no longer within the partition's range, or `replacement` says why the topic is another one,
    /// records were lost, and the call throws unless `--rebuild` accepts the loss.
    private func begin(_ partition: TopicPartition, at position: Int64?, replacement: String? = nil)
        throws(WorkerFailure) -> Int64
    {
        let range: (first: Int64, end: Int64)
        do throws(TransportFailure) {
            range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
        } catch { throw .transport(error) }
        guard let position, position != range.first else { return range.first }
        if position > range.first && position <= range.end && replacement == nil { return position }
        let gap = reader.describeLoss(
            in: [partition], since: readUntil, now: ports.clock.unconfirmedNow(), progress: member.pollWhileBusy)
        // `--rebuild` accepts data loss only the first time this process takes over the intake. Any later loss is an
        // error.
        if options.allowsRebuild && !control.hasRecovered {
            ports.observer.observe(
                .sourceLost(partition, from: position, to: range.first, gap: gap), worker: IntakeAssignment.workerNumber
            )
            // Only a source that was recreated, or has lost its newest records, is read again from an earlier offset.
            if range.first < position { hasUnsavedReplacement = true }
            return range.first
        }
        if let replacement { throw .refused("\(replacement). \(gap)", .source) }
        let pronoun = range.first - position == 1 ? "it" : "them"
        let lost =
            position < range.first
            ? "\(partition.describeDeletion(of: position..<range.first)) before the intake had read \(pronoun): raise the topic's retention.ms"
            : "\(partition) ends at offset \(range.end), but was read up to \(position): it was deleted and recreated, or has lost records"
        throw .refused("\(lost). \(gap)", position < range.first ? .unreadRecords : .source)
    }

    /// The worker index that identifies the intake in log events. Real workers count from 0.
    static let workerNumber = -1

    private func pause() throws(TransportFailure) { try member.pauseWhileBusy() }

    private func updateSourceOffsets() {
        for input in records.inputs {
            sourceOffsets[input.partition.topic]?[Int(input.partition.partition)] = input.nextOffset
        }
    }

    // MARK: Main loop

    /// Runs one loop iteration. Returns false if there was nothing to do.
    func runIteration() throws(WorkerFailure) -> Bool {
        do throws(TransportFailure) {
            try noteCommit()
            let didRead = try records.read(from: member.source)
            publishStatus()
            guard committer.isIdle else { return didRead }
            if ports.clock.elapsed() >= nextRefreshAt { try refreshPartitionsWhileRunning() }
            let batch = try makeBatch()
            if batch.isEmpty { return didRead }
            committer.commit(batch)
            return true
        } catch {
            throw .transport(error)
        }
    }

    /// Counts the batch in flight if it has been committed. No record is mapped before that.
    private func noteCommit() throws(TransportFailure) {
        guard let report = try committer.takeReport() else { return }
        previousCounts.events += UInt64(report.events)
        committedCounts = counts
        control.statusStore.update { $0.totals.sent.add(report.sent) }
        if report.truncated > 0 {
            ports.observer.observe(.truncated(deadLetters: report.truncated), worker: IntakeAssignment.workerNumber)
        }
    }

    private func refreshPartitionsWhileRunning() throws(TransportFailure) {
        do throws(WorkerFailure) { try refreshPartitions() } catch {
            switch error {
            case .transport(.missing(let text)): throw .missing("a source has new partitions: \(text)")
            case .transport(let failure): throw failure
            case .refused(let text, _), .misconfigured(let text), .defect(let text): throw .fatal(text)
            }
        }
    }

    /// Maps the buffered records, merged by timestamp, into the batch for the next transaction.
    private func makeBatch() throws(TransportFailure) -> IntakeBatch {
        var batch = IntakeBatch()
        let now = IntakeMapper.ClockReading(ports.clock)
        // The extra second spares most records a header when the producer's clock is slightly ahead.
        if identity != nil { batch.latestTimestamp = now.wallTime + 1_000 }
        if needsPreamble {
            batch.stateRecords += [.format(1), .group(options.group)]
            needsPreamble = false
        }
        // These offsets are committed, and a hold must reach the shards before the watermark does.
        if mapper.watch.followsPulls {
            mapper.watch.notePulls(ports.pulls?.take(readUpTo: sourceOffsets) ?? [:], now: now.knownTime)
        }
        let readsOnlyPulls = ports.pulls?.goesFirst == true && mapper.watch.isPullingHistory
        records.onlyTopics = readsOnlyPulls ? Set(options.watch.pullPatience.keys) : nil
        mapper.watch.noteUnread(ports.unreadSources())
        mapper.watch.noteWatermark(readUntil, answeredAt: records.answeredAt(member.source), now: now.knownTime)
        // Compute the read-until time before mapping more records, so that it covers only committed events.
        addReadUntil(records.caughtUpAt(member.source).map { min($0, partitionsCountedAt) }, &batch)
        var changed = batch.stateRecords.isEmpty ? [] : records.skipTransactionMarkers()
        if let identity { changed.formUnion(try addIdentityWork(identity, at: now.wallTime, to: &batch)) }
        var count = 0
        while count < IntakeAssignment.maxRecords,
            batch.bytes.count + batch.deadLetterBytes < IntakeAssignment.maxBytes,
            identity?.hasTooManyOpenMerges != true
        {
            guard let index = records.next(wallTime: now.knownTime, member.source) else {
                if try records.read(from: member.source) { continue }
                break
            }
            // During a backlog, the batch will fill up. Growing it once saves copying it again and again.
            if count > 2_000 { batch.bytes.reserve(IntakeAssignment.maxBytes * 9 / 8 - batch.bytes.count) }
            let run = records.nextRecords(
                of: index, wallTime: now.knownTime, limit: IntakeAssignment.maxRecords - count)
            let partition = records.inputs[index].partition
            let (done, reason) = mapper.map(run, of: partition, now, headers: member.source.headers, into: &batch)
            reportBlocked(reason, of: partition, at: done < run.count ? run[run.startIndex + done].offset : 0)
            if done > 0 {
                records.markProcessed(done, of: index)
                changed.insert(index)
                count += done
            }
            if done < run.count { break }
        }
        if !changed.isEmpty {
            updateSourceOffsets()
            unsavedSources.formUnion(changed.map { records.inputs[$0].partition.topic })
        }
        // Commit the offsets to the consumer group too, always for all of a source's partitions at once. Otherwise a
        // lag monitor would miss the partitions that were never read.
        let inputsToCommit = records.inputs.filter { unsavedSources.contains($0.partition.topic) }
        if !inputsToCommit.isEmpty {
            batch.inputs = InputOffsets(
                offsets: inputsToCommit.map { ($0.partition, $0.nextOffset) }, membership: membership)
        }
        batch.stateRecords += unsavedSources.sorted().map { .positions(source: $0, sourceOffsets[$0] ?? []) }
        if exchange(&hasUnsavedReplacement, with: false) { batch.stateRecords.append(.replacedSource(now.knownTime)) }
        batch.stateRecords += records.finishBatch(release: member.source.release)
        unsavedSources = []
        if !hasStoredPartitioner && !batch.events.isEmpty {
            batch.stateRecords.append(.placement(partitioner))
            hasStoredPartitioner = true
        }
        state.owners.addPendingRecords(to: &batch)
        batch.stateRecords += mapper.watch.takeRecords().map { .watch(key: $0, $1) }
        return batch
    }

    /// Adds merge and erasure work to the batch. This runs the periodic erasure cleanup. It also forwards the state of
    /// each merged id, which that id's shard has written to the relay topic, to the shard of the id that remains.
    /// Returns the indexes of the relay partitions that had records to process.
    private func addIdentityWork(_ identity: IntakeIdentity, at now: Int64, to batch: inout IntakeBatch)
        throws(TransportFailure) -> Set<Int>
    {
        try identity.readLedger(options, reader, ports.clock, member)
        identity.begin(&batch) { mapper.add($0, now, to: &$1) }
        try identity.doPeriodicWork(
            &batch, partitions: options.partitions, ports.clock, reader, progress: member.pollWhileBusy)
        var changed: Set<Int> = []
        while batch.bytes.count < IntakeAssignment.maxBytes / 2, let index = records.nextRelayInput {
            let run = records.inputs[index].records[records.inputs[index].head...].prefix(8)
            identity.receive(run) { mapper.add($0, now, to: &batch) }
            records.markProcessed(run.count, of: index)
            changed.insert(index)
        }
        identity.addChanges(to: &batch)
        return changed
    }

    /// Stores and logs why the record at `offset` cannot be mapped yet. `reason` is nil if no record is blocked.
    private func reportBlocked(_ reason: String?, of partition: TopicPartition, at offset: Int64) {
        blockedReason = reason
        if let reason {
            if !blockedReminder.isDue(at: ports.clock.elapsed()) { return }
            ports.observer.observe(
                .intakeBlocked(partition, offset: offset, reason: reason), worker: IntakeAssignment.workerNumber)
        } else {
            _ = blockedReminder.end()
        }
    }

    /// Applies new mappings for the same sources to all records that have not been mapped yet.
    func reconfigure(_ next: IntakeOptions) {
        logReports(isLast: true)
        previousCounts = counts
        options = next
        if let router = identity?.router { (router.identity, router.erasure) = (next.identity, next.erasure) }
        mapper = IntakeMapper(
            next, state.owners, ports.schemas?(), partitioner, identity: identity, watch: mapper.watch)
        if mapper.noteAnonymisedSwitches(now: ports.clock.now()) { ports.pulls?.begin(mapper.watch.pullMarks) }
    }

    private var counts: IntakeStatus {
        var status = previousCounts
        status.used += mapper.used
        status.unused.add(mapper.unused)
        status.identity = identity?.router.counts
        return status
    }

    private func addReadUntil(_ caughtUpAt: Int64?, _ batch: inout IntakeBatch) {
        // The time may also move backwards, if the clock was ahead and has been corrected.
        // A held time is repeated, because the shards would otherwise conclude that the intake has stopped.
        if let caughtUpAt, caughtUpAt != readUntil || ports.clock.isHeld && isReadUntilDue,
            records.hasBufferedRecords || isReadUntilDue,
            mapper.catchUp(to: caughtUpAt, &batch)
        {
            readUntil = caughtUpAt
            isReadUntilDue = false
            batch.stateRecords.append(.readUntil(caughtUpAt))
        }
    }

    private func publishStatus() {
        let now = ports.clock.elapsed()
        if now < nextStatusAt { return }
        nextStatusAt = now + 200
        committer.serveCallbacks()
        logReports(isLast: false)
        let sources = records.inputs.map(\.partition)
        let event = unresponsiveInputDetector.event(
            of: sources, at: now, wallTime: ports.clock.now(), endOffset: member.source.endOffset)
        if let event { ports.observer.observe(event, worker: IntakeAssignment.workerNumber) }
        var status = committedCounts
        (status.isLocal, status.readUntil) = (true, readUntil)
        (status.sources, status.lag) = records.inputs.lag(member.source)
        status.oldestPendingTimestamp = status.lag == 0 ? nil : records.oldestTimestamp ?? readUntil
        (status.problem, status.flows) = (blockedReason, mapper.watch.status)
        (status.areActionsHeld, status.guessedStatuses) = (mapper.watch.areActionsHeld, mapper.watch.guessedStatuses)
        status.latestUnused = mapper.watch.recordWatches.mapValues(\.unused)
        status.lateSnapshotRows = mapper.watch.recordWatches.mapValues { $0.snapshots.values.compactMap(\.lateRow) }
        status.polledAt = mapper.watch.pullMarks.compactMapValues(\.polledAt)
        identity?.describe(in: &status)
        if let stalled = identity?.stalledEvent(now: ports.clock.unconfirmedNow(), elapsed: now) {
            ports.observer.observe(stalled, worker: IntakeAssignment.workerNumber)
        }
        control.statusStore.update { $0.intake = status }
    }

    private func logReports(isLast: Bool) {
        for event in mapper.reporter.events(at: ports.clock.elapsed(), isLast: isLast) {
            ports.observer.observe(event, worker: IntakeAssignment.workerNumber)
        }
    }

    // MARK: Shutdown

    /// Waits briefly for the commit in progress. Otherwise the next owner would abort the transaction and map the same
    /// records again.
    func finish() {
        let deadline = ports.clock.elapsed() + 5_000
        while committer.hasBatchInFlight && ports.clock.elapsed() < deadline {
            control.statusStore.feedWatchdog()
            member.source.wait(timeout: 20)
            do throws(TransportFailure) { try noteCommit() } catch { break }
        }
    }

    /// Stops the producer, even in the middle of a transaction, and discards the buffered records.
    func close() {
        ports.pulls?.end()
        nextStatusAt = 0
        publishStatus()
        logReports(isLast: true)
        control.statusStore.update {
            $0.intake?.isLocal = false
            $0.intake?.problem = nil
        }
        records.discard(release: member.source.release)
        committer.stop()
        let deadline = ports.clock.elapsed() + 5_000
        while !committer.hasEnded && ports.clock.elapsed() < deadline {
            control.statusStore.feedWatchdog()
            member.source.wait(timeout: 20)
        }
    }
}
