// Reads and writes `rfm.versions` for commands. The topic holds the consumer group's fits, edits and contact ledger.
import Codec
import Config
import Folders
import Intake
import Model
import Offline
import Rules
import Settings
import Threads
import Worker

package struct VersionsTopic {
    private let client: any Brokers
    private let name: String
    /// It dates fits and edits.
    package let clock: TrustedClock

    /// Returns nil if the topic does not exist. Only the daemon creates it, because it must be compacted.
    package init?(_ configuration: Configuration, on brokers: (any Brokers)? = nil) throws(TextFailure) {
        let (client, name) = (brokers ?? configuration.brokers(instance: "fit"), configuration.outputs.versions)
        if try client.ask(client.topics())[name] == nil { return nil }
        (self.client, self.name, clock) = (client, name, TrustedClock(configuration.settings))
    }

    package func read() throws(TextFailure) -> PublishedState {
        var published = PublishedState(group: client.group)
        _ = try client.ask(published.read(name, client.reader()))
        return published
    }

    /// Reads the topic, which counts as empty if it does not exist.
    package static func read(_ configuration: Configuration) throws(TextFailure) -> PublishedState {
        try VersionsTopic(configuration)?.read() ?? PublishedState(group: configuration.settings.kafka.group)
    }

    /// Publishes a fit, and returns once the brokers have stored it.
    package func publish(_ fit: Fit, heldBackShare: UInt16? = nil) throws(TextFailure) {
        let record = FitRecord(fit, publishedAt: clock.now(), heldBackShare: heldBackShare)
        try write([VersionsRecord(record).encoded(group: client.group)])
    }

    /// Makes a new fit due, because the orders from which the present one has learned are about to be replaced.
    /// Without a fit, new shards wait for the first one again.
    package func outdateFits() throws(TextFailure) {
        let fits = try read().fits
        try write([fits.markerOfOutdatedFits ?? fits.marker(hasAttemptedFirst: false)])
    }

    /// Reverts some of the log's edits and pauses.
    package func discard(_ edits: [Edit], in log: EditLog, of file: Configuration) throws(TextFailure) {
        let reverts = edits.map { Edit(object: $0.object, change: .revert, base: file.base(of: $0.object)) }
        let revision = log.next(reverts, by: "rfmd edits", at: clock.now())
        try write([log.record(of: revision, id: revision.nonce)])
        if try !read().edits.revisions.contains(revision) {
            throw TextFailure(text: "the edits have changed: try again")
        }
    }

    /// Copies each survivor's contact history to their aliases. After a recount, an alias may be a customer again.
    /// If the rules keep contacts, also pauses actions if the state that is about to be deleted may know more than the ledger.
    package func prepareRecount(_ configuration: Configuration, aliases list: [AliasTable.Alias]) throws(TextFailure) {
        let topics = configuration.outputs
        let shards = configuration.mayKeepContacts ? try client.ask(client.topics())[topics.journal] ?? 0 : 0
        let ledger = list.isEmpty ? nil : ContactLedger(group: client.group, now: clock.now())
        let pause = try client.ask(
            ActionPause.beforeRecount(group: client.group, topics, shards: shards, client.reader(), loading: ledger))
        let aliases = AliasTable(list)
        var records = list.compactMap { alias in
            aliases.survivor(of: alias.id).withUnsafeBytes { ledger?.recall($0) }.flatMap { history in
                alias.id.withUnsafeBytes { ledger?.add(history, for: $0, writer: ContactLedger.intakeWriter) }
            }
        }
        if let pause { records.append(pause) }
        if !records.isEmpty { try write(records) }
    }

    /// Returns once the brokers have stored the records.
    package func write(_ records: [VersionsRecord.Encoded]) throws(TextFailure) {
        try client.ask(client.write(records, to: name))
    }
}

extension Configuration {
    /// Adds the edits in force to the file's rules. It contacts the brokers only if editing is on.
    package func withEdits() throws(TextFailure) -> Configuration {
        settings.cockpit.allowsEditing ? edited(by: try VersionsTopic.read(self)).configuration : self
    }

    /// With editing on, a playbook that is now paused or removed may have contacted customers.
    package var mayKeepContacts: Bool { version.keepsContacts || settings.cockpit.allowsEditing }
}
