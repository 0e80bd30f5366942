// Decides, without writing anything, whether a backup can be restored, where reading resumes and what will be missing.
// Restore.swift defines the gap and the origin.
import Codec
import Intake
import Model
import Rules
import Threads
import Worker

package struct RestorePlan {
    package let backup: BackupManifest
    package let partitions: Int32
    /// The offsets at which each input resumes.
    package private(set) var offsets: [String: [Int64]] = [:]
    /// The backup's offsets in those of its topics that the origin still has.
    package private(set) var originOffsets: [String: [Int64]] = [:]
    /// The inputs whose records have other offsets than before.
    private(set) var renumbered: Set<String> = []
    /// The inputs whose unread records are copied from the origin.
    private(set) var movedInputs: [String] = []
    /// The inputs that the restore creates.
    package private(set) var createdInputs: [String] = []
    /// Whether the restored cluster has a state, which the restore replaces.
    package private(set) var replacesState = false
    /// Whether that state began after the backup, with a restore, a recount or a rebuild.
    private var replacesLaterGenesis = false
    /// Whether the backup was made with the cockpit and the sender stopped, the daemon has not worked since, and
    /// nobody has lost access. That is how a move looks, so the backup's files count as the latest.
    package private(set) var hasStayedStopped = false
    /// A sentence for each input.
    package private(set) var resumptions: [String] = []
    /// Records that are known to be missing. The operator must accept these.
    package private(set) var losses: [String] = []
    /// Records that may be missing.
    package private(set) var doubts: [String] = []
    /// The topics that the restore reads, and of which the plan reports nothing missing.
    let gapWatch = GapWatch()
    package var mayLackInputs: Bool { !(losses + doubts).isEmpty }
    /// What else may be missing, but is no reason to pause actions.
    package private(set) var notes: [String] = []
    /// rfmd's own topics whose gap cannot be read.
    package private(set) var unreadable: [String] = []
    /// The keys of those among them that the backup's configuration did not use.
    private var unreadableAdditions: Set<String> = []
    /// Whether the gap of the topic with this key in `outputs.topics` cannot be read.
    package func cannotRead(_ key: String) -> Bool {
        unreadableAdditions.contains(key) || backup.topics[key].map(unreadable.contains) ?? false
    }
    /// Whether the outputs no longer show everybody who has entered a playbook in the gap.
    package var lacksPlaybookEntries: Bool { cannotRead("trials") }
    /// The time after which the backup may lack a decision. With the event clock, decisions are dated by their events.
    package var gapStart: Int64 { min(backup.time, backup.shards.compactMap(\.record.clock).max() ?? .min) }
    package var pausesActions: Bool { options.contactsCustomers && !(losses + doubts + unreadable).isEmpty }
    package var holdsEverything: Bool { pausesActions && options.holdsEverything }
    private(set) var partitioning: Partitioning
    private(set) var movesCustomers = false
    private var resizesProfiles = false
    /// The topics that the restore deletes and creates again. The profiles topic is among them if customers change
    /// their partition, because a consumer could not tell which of a key's two partitions has the newer profile.
    package var recreatedTopics: [String] {
        options.ownTopics.filter { ["journal", "intake", "relay", "snapshots"].contains($0.key) }.map(\.topic)
            + (options.version.writesProfiles && (resizesProfiles || movesCustomers) ? [options.topics.profiles] : [])
    }
    private let options: RestoreOptions
    private let cluster: any RestoreCluster

    /// `placement` is the partitioner of the backup's intake.
    init(
        _ backup: BackupManifest, _ survey: ShardSurvey, placement: KeyPartitioner?, _ options: RestoreOptions,
        _ cluster: any RestoreCluster, origin: any RestoreCluster
    ) throws {
        (self.backup, self.options, self.cluster) = (backup, options, cluster)
        let counts = try cluster.topics()
        partitions =
            options.directInputs.compactMap { counts[$0] }.first ?? options.partitions ?? counts[options.topics.events]
            ?? counts[options.topics.deadLetters] ?? Int32(backup.partitions)
        partitioning = Partitioning(.murmur2, count: partitions)
        resizesProfiles = counts[options.topics.profiles] ?? partitions != partitions
        try checkTopics(counts)
        if !options.isRecount {
            try findOmissions(in: origin)
            try findGap(in: origin)
            try checkAddedOutputs(options.topics, in: cluster)
            if let former = options.former { try checkAddedOutputs(former.topics, in: origin) }
            // If a topic cannot be read, the restore goes ahead, but does not assume that rfmd stayed stopped.
            hasStayedStopped =
                backup.servicesWereStopped && (try? journalEndsWithBackup(in: origin)) == true
                && (try? hasLaterRevocation(in: origin)) == false
        }
        for topic in options.directInputs + options.sources where topic != options.topics.requests {
            if options.movesInputs && counts[topic] == nil { createdInputs.append(topic) }
            if options.movesInputs && options.from == nil, let start = originOffsets[topic] {
                try move(topic, from: start, in: origin)
            } else {
                try resume(topic, origin: origin)
            }
        }
        try findUnreadRecords(in: origin)
        // With one partition, the intake's partitioner has placed nobody, so the new shards are free to use another.
        let known = placement.flatMap { backup.partitions > 1 ? [$0] : nil } ?? survey.partitioners
        // Only rfmd writes to the embedded log, always with murmur2, so the customers must be placed in that way.
        let isFixed = options.ownsInputs && !options.isRecount && !options.directInputs.isEmpty
        try choosePartitioner(isFixed ? [.murmur2] : known, survey)
    }

    private mutating func checkTopics(_ counts: [String: Int32]) throws {
        let topics = options.topics
        let larger = options.ownTopics.map(\.topic).filter { counts[$0] ?? 0 > partitions }
        try require(
            larger.allSatisfy(recreatedTopics.contains),
            "rfmd cannot reduce \(larger.joined(separator: ", ")) to \(partitions.counted("partition")): give them new names in "
                + "outputs.topics, and delete the old topics only after the restore")
        var owners: [String] = []
        for partition in try cluster.partitions(of: topics.journal).prefix(1) {
            let record = try cluster.first(in: partition)
            replacesState = record != nil
            guard let genesis = record?.value?.withUnsafeBytes({ JournalRecord($0) })?.genesis else { continue }
            owners.append(genesis.group)
            replacesLaterGenesis = genesis.id != backup.shards.first?.record.genesis.id
        }
        for partition in try cluster.partitions(of: topics.intake) where !options.sources.isEmpty {
            let record = try cluster.first(in: partition) { $0.key == IntakeStateRecord.group("").key }
            if case .group(let group)? = record?.intakeState { owners.append(group) }
        }
        for owner in owners {
            try require(
                owner == options.group,
                "the topics in outputs.topics hold the state of the group '\(owner)': choose other names, or set kafka.group to it"
            )
        }
    }

    private mutating func findOmissions(in origin: any RestoreCluster) throws {
        notes = backup.omissions.filter { $0.contains(BackupManifest.fileOmission) }
        losses = backup.omissions.filter { !notes.contains($0) }
        // With `--old-config`, the command moves the dead letters, so none stay behind.
        guard options.former == nil, let topic = backup.topics["dead_letters"],
            origin.id != cluster.id || topic != options.topics.deadLetters,
            try origin.offsets(in: topic, at: .min) != origin.offsets(in: topic, at: .max)
        else { return }
        notes.append("\(topic): the dead letters stay in the former topic, so replay them before the backup")
    }

    /// Finds the backup's offsets in the origin, and notes the topics of rfmd that no longer hold the whole gap.
    private mutating func findGap(in origin: any RestoreCluster) throws {
        for topic in Set(backup.sources.keys).union(backup.outputs.keys).sorted() {
            originOffsets[topic] = try origin.offsets(in: topic, of: backup)
        }
        let ignored = ["events", "dead_letters", "journal", "intake", "relay", "requests"].map { backup.topics[$0] }
        func lacksGap(_ topic: String, continuedIn name: String) throws -> Bool {
            // After an earlier restore from this backup, the gap continues in the restored topic.
            let isContinued = origin.id != cluster.id || name != topic
            return try originOffsets[topic].map { try gapWatch.findsGap(in: topic, from: $0, on: origin) } != true
                || isContinued && !gapWatch.findsGap(in: name, since: backup.time, on: cluster)
        }
        unreadable = try backup.outputs.keys.sorted().filter {
            try !ignored.contains($0) && lacksGap($0, continuedIn: $0)
        }
        if backup.topics["requests"] == nil, let events = backup.topics["events"] {
            let advice = "imports since \(backup.timeText): repeat any 'rfmd import --send'"
            switch try imports(in: events, of: origin) {
            case .intact: break
            case .probablyCopied: notes.append(advice)
            case .possiblyLost: doubts.append(advice)
            }
        }
        guard let requests = backup.topics["requests"], backup.sources[requests] != nil,
            try lacksGap(requests, continuedIn: options.topics.requests)
        else { return }
        doubts.append("requests since \(backup.timeText): repeat any 'rfmd merge', 'erase' or 'import --send'")
    }

    /// Notes the event topics that the backup did not use, and that may have deleted events of the gap. The backup has
    /// no position in them, so only an event from before it shows that none is missing.
    private mutating func checkAddedOutputs(_ topics: OutputTopics, in cluster: any RestoreCluster) throws {
        for (key, topic) in topics.eventOutputs(ladders: options.ladders, using: options.optionalOutputs) {
            guard backup.outputs[topic] == nil, try !gapWatch.findsGap(in: topic, since: backup.time, on: cluster)
            else {
                continue
            }
            unreadableAdditions.insert(key)
            if !unreadable.contains(topic) { unreadable.append(topic) }
        }
    }

    /// Returns true if no shard has committed a batch since the backup.
    private func journalEndsWithBackup(in origin: any RestoreCluster) throws -> Bool {
        guard origin.id == backup.clusterID, let journal = backup.topics["journal"] else { return false }
        var last: [Int32: [UInt8]] = [:]
        try origin.scan(journal) { record, shard in last[shard] = record.value }
        let records = last.sorted { $0.key < $1.key }.map { $0.value.withUnsafeBytes { JournalRecord($0) } }
        guard records == backup.shards.map(\.record) else { return false }
        // After an earlier move, the former journal stands still while the daemon works in the restored one.
        let restored = options.topics.journal
        if origin.id == cluster.id && restored == journal { return true }
        return try cluster.offsets(in: restored, at: backup.time) == cluster.offsets(in: restored, at: .max)
    }

    /// Returns true if a cockpit has taken somebody's access away since the backup.
    private func hasLaterRevocation(in origin: any RestoreCluster) throws -> Bool {
        let topic = backup.topics["versions"] ?? options.topics.versions
        let key = Array(VersionsRecord.Key.accessMarker.text(group: backup.group).utf8)
        let start = originOffsets[topic]?.first ?? 0
        guard let partition = try origin.partitions(of: topic).first else { return false }
        return try origin.first(in: partition, from: start, where: { $0.key == key }) != nil
    }

    private enum Imports {
        case intact, possiblyLost
        /// An interrupted restore trims the topic only after it has appended the imports again. Any other deletion
        /// looks the same, however.
        case probablyCopied
    }

    /// Finds out whether `rfm.events` still has the imports of the gap. Without `rfm.requests`, it has the only copy.
    private func imports(in events: String, of origin: any RestoreCluster) throws -> Imports {
        guard let from = originOffsets[events] else { return .possiblyLost }
        // A later restore or recount may have recreated the topic. Once it has been trimmed, its offsets can look like
        // those that the backup saw.
        if replacesLaterGenesis && origin.id == cluster.id { return .possiblyLost }
        func isInterrupted(on cluster: any RestoreCluster) throws -> Bool {
            try !cluster.partitions(of: options.topics.versions).isEmpty
                && RestoreMarker.problem(group: options.group, in: options.topics.versions, cluster.reader) != nil
        }
        let inOrigin: Imports = try gapWatch.findsGap(in: events, from: from, on: origin) ? .intact : .probablyCopied
        if try inOrigin != .intact && !isInterrupted(on: origin) { return .possiblyLost }
        // After an earlier move, the gap continues in the restored cluster.
        guard origin.id != cluster.id, try !cluster.partitions(of: options.topics.deadLetters).isEmpty else {
            return inOrigin
        }
        let starts = try cluster.offsets(in: options.topics.events, at: .min)
        if starts.max() != 0 { return try isInterrupted(on: cluster) ? .probablyCopied : .possiblyLost }
        gapWatch.watch(options.topics.events, from: starts, on: cluster)
        return inOrigin
    }

    private static let overlap = ". Orders read twice count once, but clicks may count twice"

    /// Returns the time up to which every partition had been read: the earliest timestamp among their last records.
    private func lastRead(_ positions: Positions) -> Int64? { positions.compactMap { $0.previous?.timestamp }.min() }

    /// Producers' clocks differ, so a record that was not read may be a little older than one that was.
    private func earliestUnread(_ positions: Positions) -> Int64 { lastRead(positions).map { $0 - 60_000 } ?? .min }

    /// Plans to copy what the former input received from `start` on. The new input is usually empty, but its producers
    /// may have switched early, or the shop may have used it before.
    private mutating func move(_ topic: String, from start: [Int64], in origin: any RestoreCluster) throws {
        movedInputs.append(topic)
        renumbered.insert(topic)
        if try !gapWatch.findsGap(in: topic, from: start, on: origin) {
            losses.append("\(topic): the former topic has deleted records that the backup lacks")
        }
        let positions = backup.sources[topic] ?? []
        let unread = try UnreadRecords(topic, from: start, in: origin, movingTo: cluster)
        let exact = try cluster.offsets(inMirror: topic, of: positions)
        let found = try exact ?? cluster.offsets(in: topic, at: earliestUnread(positions))
        let resumed = found.enumerated().map { min($1, unread.firstCopies[Int32($0)] ?? .max) }
        offsets[topic] = createdInputs.contains(topic) ? Array(repeating: 0, count: Int(partitions)) : resumed
        var count = 0
        if exact == nil { try cluster.scan(topic, from: resumed) { _, _ in count += 1 } }
        let others = count - unread.presentCount
        resumptions.append(
            "\(topic): exactly where the backup ends, with \(unread.count.counted("unread record")) from the former topic"
                + (others > 0 ? " and \(others.counted("record")) that the new one already has\(Self.overlap)" : ""))
    }

    /// Decides where an input resumes, and notes what is or may be missing. It takes the first of these that applies:
    /// 1. The time of `--from`, or the oldest record in a recount.
    /// 2. The backup's offsets, if the topic is the one that the backup saw.
    /// 3. The offsets after the last records that were read, if the topic is a mirror that has them.
    /// 4. The oldest record, if the topic was recreated. Its records are new, however old their timestamps are.
    /// 5. A minute before the time of those records, so that some records are read twice.
    private mutating func resume(_ topic: String, origin: any RestoreCluster) throws {
        let isOnOrigin = origin.id == cluster.id
        // An input that the backup does not know is taken for the successor of the inputs that are no longer
        // configured, as after a renaming. It resumes at the time that they had reached.
        let kept = options.directInputs + options.sources + backup.topics.values
        let replaced = backup.sources.filter { !kept.contains($0.key) }.sorted { $0.key < $1.key }
        let positions = backup.sources[topic] ?? replaced.flatMap(\.value)
        func noteLoss(in expired: [TopicPartition], since: Int64) throws {
            let oldest = try expired.map { try cluster.first(in: $0)?.timestamp ?? cluster.clock.now() }
            guard let until = oldest.max() else { return }
            losses.append(
                "\(topic): records between \(CivilTime.text(since)) and \(CivilTime.text(until)) were deleted")
        }
        let from = options.isRecount ? .min : options.from
        let same = isOnOrigin ? originOffsets[topic] : nil
        let exact = options.isRecount ? nil : try same ?? cluster.offsets(inMirror: topic, of: positions)
        let isUnchanged = exact?.starts(with: positions.map(\.afterPrevious)) ?? (isOnOrigin && positions.isEmpty)
        if same == nil && !isUnchanged { renumbered.insert(topic) }
        let first = try cluster.offsets(in: topic, at: .min)
        // The backup has no last record of this partition, so no timestamp shows whether the deleted ones were read.
        if same == nil, !options.isRecount,
            zip(first, backup.sources[topic] ?? []).contains(where: { $1.previous?.timestamp == nil && $0 > $1.offset })
        {
            doubts.append("\(topic): the deleted records of a partition that the backup had not read")
        }
        if from == nil, let exact {
            let expired = try cluster.expired(in: topic, from: exact)
            let affected = expired.compactMap { positions.dropFirst(Int($0.partition)).first }
            try noteLoss(in: expired, since: lastRead(affected) ?? backup.time)
            offsets[topic] = zip(exact, first).map(max)
            return resumptions.append(
                "\(topic): \(expired.isEmpty ? "exactly where the backup ends" : "at its oldest record")")
        }
        let isRecreated =
            try from == nil && cluster.id == backup.clusterID && backup.sources[topic] != nil
            && !cluster.hasAnyLastRecord(in: topic, of: positions)
        let (needed, time) = (lastRead(positions) ?? .min, from ?? (isRecreated ? .min : earliestUnread(positions)))
        offsets[topic] = try cluster.offsets(in: topic, at: time)
        for (index, position) in zip(first.indices, positions) where from == nil && position.offset == 0 {
            offsets[topic]?[index] = first[index]
        }
        let place = time == .min ? "its oldest record" : time == .max ? "its end" : CivilTime.text(time)
        resumptions.append("\(topic): at \(place)\(positions.isEmpty || time == .max ? "" : Self.overlap)")
        if isRecreated && needed != .min {
            // The records cannot show which of the two has happened, and skipping new ones would be worse.
            let since = CivilTime.text(earliestUnread(positions))
            resumptions.append("\(topic) seems to be a new topic. If it has only lost its end, add --from \(since)")
        }
        if options.isRecount { return }
        if positions.isEmpty {
            guard first.contains(where: { $0 > 0 }) else { return }
            return doubts.append("\(topic): its deleted records, because the backup had not read this input")
        }
        let since = lastRead(positions) ?? backup.time
        if time > needed {
            return doubts.append("\(topic): --from skips any record between \(CivilTime.text(since)) and \(place)")
        }
        let expired = try same.map { try cluster.expired(in: topic, from: $0) }
        try noteLoss(in: expired ?? cluster.gap(in: topic, since: since).expired, since: since)
        // Timestamps may be out of order, so only a former topic with all its unread records shows that none is missing.
        let isUnproven = try (backup.sources[topic] == nil ? replaced.map(\.key) : [topic]).contains { former in
            try same == nil && originOffsets[former].map { try origin.expired(in: former, from: $0) }?.isEmpty != true
        }
        if isUnproven {
            let time = CivilTime.text(since)
            doubts.append(
                options.ownsInputs
                    ? "\(topic): orders and other records since \(time). Import a new export after the restore, unless rfmd fetches the orders."
                    : "\(topic): records since \(time) that only the former topic received")
        }
    }

    /// Notes a loss if a former input has records of the gap that the new inputs lack. As a sample, it looks for the
    /// first and the last such record of each partition.
    private mutating func findUnreadRecords(in origin: any RestoreCluster) throws {
        for topic in backup.sources.keys.sorted() where topic != backup.topics["requests"] {
            if movedInputs.contains(topic) { continue }
            guard let from = originOffsets[topic], origin.id != cluster.id || offsets[topic] == nil else { continue }
            var ends: [Int32: [CopiedRecord]] = [:]
            try origin.scan(topic, from: from) { ends[$1] = [ends[$1]?.first ?? $0, $0] }
            var missing = Set(ends.values.joined().map(\.digest))
            for (input, from) in offsets.sorted(by: { $0.key < $1.key }) where !missing.isEmpty {
                try cluster.scan(input, from: from) { record, _ in missing.remove(record.digest) }
            }
            if missing.isEmpty { continue }
            let times = ends.values.joined().map { $0.timestamp ?? backup.time }.sorted().map(CivilTime.text)
            losses.append(
                "\(topic): only the former topic has all records between \(times[0]) and \(times[times.count - 1])")
        }
    }

    /// Chooses how customers are assigned to the new shards. It prefers `known`, the partitioners that fit the backup's
    /// shards. If the records in a direct input contradict those, the records win, because each customer must be in the
    /// shard that reads their records.
    private mutating func choosePartitioner(_ known: [KeyPartitioner], _ survey: ShardSurvey) throws {
        let isResized = partitions != backup.partitions
        var fitting = (known + KeyPartitioner.allCases).map { Partitioning($0, count: partitions) }
        // Producers may use a partitioner that rfmd does not know, as long as nobody has to move.
        if known.isEmpty && !isResized && options.sources.isEmpty { return }
        for topic in options.directInputs
        where isResized || cluster.id != backup.clusterID || originOffsets[topic] == nil {
            // With an intake, read from the start, because the intake will judge the partitioner by the oldest records.
            try cluster.scan(topic, from: options.sources.isEmpty ? offsets[topic] ?? [] : []) { record, partition in
                record.key?.withUnsafeBytes { key in fitting.removeAll { $0.shard(of: key) != partition } }
            }
            // A recount reads the same partitions again, however their producers have chosen them.
            if options.isRecount && fitting.isEmpty && !isResized && options.sources.isEmpty { return }
            try require(
                !known.isEmpty && !fitting.isEmpty,
                "'\(topic)' has records outside their customers' new partitions: set intake: true on that input")
        }
        partitioning = fitting[0]
        movesCustomers = try survey.change(to: partitioning, limits: options.version.limits) != nil
    }
}

func require(_ condition: Bool, _ problem: @autoclosure () -> String) throws {
    if !condition { throw TextFailure(text: problem()) }
}

extension BackupManifest {
    package var timeText: String { CivilTime.text(time) }
}
