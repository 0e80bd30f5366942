// Writes one consistent cut of a group's state to a backup, without the daemon's help.
//
// Each shard is saved as of its own last batch, and the intake as of a later moment between two of its transactions.
// The records that were in flight between the two are saved too, so a restore continues any merge that was open. For
// example, if a shard has applied `rfm.events` up to offset 100 and the intake has written up to 130, the backup holds
// those 30 events.
import Codec
import Engine
import Model
import Rules
import Threads
import Worker

package final class BackupCut {
    package struct Options {
        let topics: OutputTopics
        let version: Version
        let partitions: [String: Int32]
        package var shards: Int32
        /// The outputs whose positions are saved. Edits may use more of them than the configured rules do.
        package var ladders: [LadderSource]
        package var optionalOutputs: OptionalOutputs
        /// How often the daemon writes snapshots, in ms. It may delete applied events after that time.
        package var snapshotInterval: Int64 = 0
        /// How long to wait for open transactions to end, in ms.
        package var patience = Limits.commitMilliseconds
        /// Whether to save what is left of a damaged state. The manifest then lists what is missing.
        package var isLenient = false
        /// Whether the intake still reads a topic. It also keeps its positions in the inputs that were removed.
        package var isSource: (String) -> Bool = { _ in true }

        /// `version` holds the configured rules, and `partitions` the partition count of every existing topic.
        package init(topics: OutputTopics, version: Version, partitions: [String: Int32]) {
            (self.topics, self.version, self.partitions) = (topics, version, partitions)
            (ladders, optionalOutputs) = (version.ladders, version.optionalOutputs)
            shards = partitions[topics.journal] ?? 0
        }
    }

    package static let catchUpOmission =
        "rfmd has not caught up since its restore or recount: let it run, and then make a new backup"

    /// Whether `run` has met a shard that is catching up.
    package private(set) var isCatchingUp = false
    private let options: Options
    private let reader: any WatermarkReader
    private let clock: TrustedClock
    private let writer: BackupWriter
    private let copier: RecordCopier
    private let progress: (String) -> Void

    /// `progress` is called repeatedly with the name of what is being read.
    package init(
        _ options: Options, _ reader: any WatermarkReader, _ clock: TrustedClock, _ writer: BackupWriter,
        progress: @escaping (String) -> Void = { _ in }
    ) {
        (self.options, self.reader, self.clock) = (options, reader, clock)
        (self.writer, self.progress) = (writer, progress)
        copier = RecordCopier(reader, writer, isLenient: options.isLenient, progress: progress)
    }

    /// Writes the shards and the records, and leaves the writer open so that the caller can add files. Throws `.abort`
    /// if the daemon deleted records before they were copied. A new attempt may then succeed.
    package func run(_ shards: CommittedShards) throws(TransportFailure) {
        let (topics, version) = (options.topics, options.version)
        let outputs = topics.allOutputs(
            ladders: options.ladders, using: options.optionalOutputs,
            hasIntake: version.mappings.contains { $0.topic == topics.events })
        writer.manifest.topics = Dictionary(outputs) { $1 }
        let events = topics.eventTopics(ladders: options.ladders, using: options.optionalOutputs)
        let published = (events + [topics.deadLetters]).flatMap(partitions)
        // Read these before the first shard, so that every event that a saved shard has yet to write lies after them.
        let outputEnds = published.isEmpty ? [:] : try reader.lastStableOffsets(of: published)
        for kind in [BackupTopic.versions, .erased, .intake] { copier.follow(kind, partitions(kind).first, from: 0) }
        try copier.copy(to: reader.lastStableOffsets(of: copier.partitions))
        var copiedAt = clock.elapsed()
        for index in 0..<options.shards {
            guard try write(index, of: shards) else { break }
            // Loading the shards can take long, and the daemon deletes applied events after each snapshot. Copy the new
            // records several times per snapshot interval, to stay ahead of that.
            if clock.elapsed() - copiedAt < options.snapshotInterval / 4 { continue }
            try copier.copy(to: reader.lastStableOffsets(of: copier.partitions))
            copiedAt = clock.elapsed()
        }
        if options.shards > 0 && writer.manifest.shards.isEmpty { return }
        try cutIntake()
        progress("the offsets")
        try notePositions(outputEnds.merging(copier.offsets) { $1 })
    }

    private func partitions(of topic: String) -> [TopicPartition] { options.partitions.partitions(of: topic) }

    private func partitions(_ kind: BackupTopic) -> [TopicPartition] {
        writer.manifest.topics[kind.rawValue].map(partitions) ?? []
    }

    /// Saves a shard, or with `isLenient` what its snapshots still hold. Returns false if nothing is left of it.
    private func write(_ index: Int32, of shards: CommittedShards) throws(TransportFailure) -> Bool {
        let state: CommittedShards.State
        do throws(TransportFailure) {
            if options.partitions[options.topics.journal] == nil {
                throw .denied("shard \(index) cannot be read: the journal was deleted")
            }
            state = try shards.load(index)
        } catch {
            // A temporary failure, such as a lost connection, is no reason to give up a shard.
            guard case .denied = error else { throw error }
            guard options.isLenient else {
                throw .denied(
                    "\(error.text). A backup needs the snapshots of all instances in snapshots.folder, or snapshots.in_kafka"
                )
            }
            guard let rest = try shards.salvage(index) else {
                try copier.omit("\(error.text). It and all later shards are missing")
                return false
            }
            try copier.omit("\(error.text). Snapshots supplied \(rest.engine.customerCount.counted("customer"))")
            state = rest
        }
        guard
            let shard = BackupShard(
                record: state.record, version: state.version, previousVersion: state.previousVersion)
        else { preconditionFailure("a shard that was loaded cannot be decoded") }
        if state.engine.isCatchingUp {
            isCatchingUp = true
            try copier.omit(Self.catchUpOmission)
        }
        let events = TopicPartition(topic: options.topics.events, partition: index)
        let needs: [(BackupTopic, Bool)] = [
            (.intake, shard.version.mappings.contains { $0.topic == events.topic }),
            (.relay, shard.version.mergesCustomers), (.erased, shard.version.erasesCustomers),
        ]
        for (kind, isNeeded) in needs where isNeeded && partitions(kind).isEmpty {
            try copier.omit("the state needs the \(kind) topic, which was deleted or is not in this configuration")
        }
        do { try writer.write(shard, state.engine) } catch { throw .fatal(error.text) }
        if partitions(.events).contains(events) {
            copier.follow(.events, events, from: shard.record.offsets[events.topic] ?? 0)
        }
        return true
    }

    /// Copies the rest of the intake's state and of the records in flight, up to a moment between two of its
    /// transactions.
    private func cutIntake() throws(TransportFailure) {
        // While a copy runs, the intake may rewrite a key after the boundary, and compaction may then remove the value
        // before it. The backup would have neither. So repeat with a new boundary until a round is brief.
        for _ in 0..<5 {
            let ends = try boundary(of: [.intake, .erased, .events].flatMap(partitions))
            let began = clock.elapsed()
            try copier.copy(to: ends)
            if clock.elapsed() - began < 5_000 { break }
        }
        // These topics are copied from the intake's saved position to their end, even beyond the boundary. That is
        // harmless, because the intake ignores a second reply to a merge.
        for kind in [BackupTopic.relay, .requests] {
            for partition in partitions(kind) {
                let offset = copier.positions[partition.topic]?.dropFirst(Int(partition.partition)).first
                copier.follow(kind, partition, from: offset ?? 0)
            }
        }
        try copier.copy(to: reader.highWatermarks(of: [.versions, .relay, .requests].flatMap(partitions)))
        try copier.finish()
    }

    /// Returns end offsets that split no transaction. If last stable offsets equal high watermarks that were read after
    /// them, no transaction was open between the two requests. Even a busy intake leaves such a gap after each commit.
    private func boundary(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        let began = clock.elapsed()
        while !partitions.isEmpty {
            let ends = try reader.lastStableOffsets(of: partitions)
            if try ends == reader.highWatermarks(of: partitions) { return ends }
            if clock.elapsed() - began > options.patience {
                try copier.omit("a transaction of the intake does not end: restart rfmd, which aborts it")
                return ends
            }
            progress("the intake, once its transaction ends")
            clock.sleep(2 + (clock.elapsed() - began) / 200)
        }
        return [:]
    }

    /// Stores in the manifest where each input resumes, and where each output ended.
    private func notePositions(_ ends: [TopicPartition: Int64]) throws(TransportFailure) {
        let (topics, shards) = (options.topics, writer.manifest.shards)
        var sources = copier.positions.filter { options.isSource($0.key) }
        if sources[topics.requests] == nil && !partitions(.requests).isEmpty { sources[topics.requests] = [0] }
        for topic in shards.flatMap(\.version.mappings).map(\.topic) where sources[topic] == nil {
            sources[topic] = shards.map { $0.record.offsets[topic] ?? 0 }
        }
        for topic in Set(sources.keys).subtracting([topics.events, topics.relay]).sorted() {
            writer.manifest.sources[topic] = try positions(in: topic, sources[topic] ?? [])
        }
        for topic in Set(ends.keys.map(\.topic)).subtracting([topics.intake, topics.relay, topics.requests]).sorted() {
            writer.manifest.outputs[topic] = try positions(in: topic, partitions(of: topic).map { ends[$0] ?? 0 })
        }
    }

    private func positions(in topic: String, _ offsets: [Int64]) throws(TransportFailure) -> [BackupManifest.Position] {
        var positions = offsets.map { BackupManifest.Position(offset: $0) }
        for (partition, offset) in zip(partitions(of: topic), offsets) where offset > 0 {
            do { positions[Int(partition.partition)].previous = try fingerprint(before: offset, in: partition) } catch {
                // The daemon's ACLs need not allow reading its outputs, so their positions may go without fingerprints.
                guard case .denied = error else { throw error }
                break
            }
        }
        return positions
    }

    /// Returns the fingerprint of the last record before `offset`.
    private func fingerprint(before offset: Int64, in partition: TopicPartition) throws(TransportFailure)
        -> RecordFingerprint?
    {
        let range = try reader.range(of: partition)
        var last: RecordFingerprint?
        if offset <= range.end {
            last = try reader.lastCommitted(in: partition, from: range.first, end: offset) { RecordFingerprint($0) }
        }
        // The state's own fingerprint takes precedence. If the topic has been recreated, a record of the new one would
        // make a restore resume at the old offset.
        guard var read = lastRecordRead(in: partition), read.offset < offset else { return last }
        // The time of an expired record would take a restore that resumes by time needlessly far back.
        if last == nil && offset <= range.end { read.timestamp = nil }
        return read
    }

    /// Returns the fingerprint that the state has stored for a partition of a source or of a direct input.
    private func lastRecordRead(in partition: TopicPartition) -> RecordFingerprint? {
        if copier.positions[partition.topic] != nil { return copier.lastRecords[partition] }
        // The position in the intake's output is its end, and not where the shard has stopped reading.
        if partition.topic == options.topics.events { return nil }
        return writer.manifest.shards.dropFirst(Int(partition.partition)).first?.record.lastRecords[partition.topic]
    }
}
