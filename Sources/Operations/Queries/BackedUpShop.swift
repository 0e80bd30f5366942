// Shows a backup through an in-process cockpit, for `rfmd explore`, `rfmd report` and the commands that take `--state`.
import Analysis
import Backup
import Cockpit
import Config
import Engine
import History
import Model
import Repairs
import Reporting
import Settings
import TextIO
import Worker

package struct BackedUpShop {
    let shards = FollowedShards()
    package let configuration: Configuration?
    package let cockpit: Cockpit
    /// The latest clock of a shard, in ms.
    let time: Int64
    package let summary: String

    /// The rules are the backup's. The configuration only supplies the cockpit's settings.
    package init(_ path: String, configPath: String?, needsHistory: Bool, _ reporter: Reporter) throws {
        let configuration = try configPath.map { try Configuration.load($0, usesTopics: false) }
        self.configuration = configuration
        var (history, marks, campaigns): (HistoryStore?, FollowUpStore?, CampaignRecorder?)
        var segments: SegmentStore?
        let warn: @Sendable (String) -> Void = { reporter.notice("\(path): \($0)\n") }
        func open(_ name: String, _ file: String) throws(TextFailure) {
            do throws(DatabaseFailure) {
                switch name {
                case "cockpit/history.db": history = try HistoryStore(file, .init(days: 3_660, bytes: .max))
                case "cockpit/ticks.db": marks = try FollowUpStore(file)
                case "cockpit/segments.db":
                    segments = SegmentStore(file)
                    // The first read copies the temporary file.
                    _ = try segments?.all()
                default:
                    campaigns = try CampaignRecorder(file, configuration?.campaigns ?? .init(), reportProblem: warn)
                }
            } catch { throw TextFailure(text: "cannot read \(name) in '\(path)': \(error.text)") }
        }
        let stores = needsHistory ? ["history", "ticks", "segments", "campaigns"].map { "cockpit/\($0).db" } : []
        for name in stores { try open(name, Database.inMemory) }
        let reader = try BackupReader(path: path)
        let state = try SettledBackup(reader) { (name) throws(TextFailure) in
            guard stores.contains(name) else { return }
            try reader.withTemporaryFile { (file) throws(TextFailure) in try open(name, Database.inMemory + file) }
        }
        for omission in reader.manifest.omissions { warn("the backup is incomplete: \(omission)") }
        time = state.shards.compactMap(\.engine.clock).max() ?? reader.manifest.time
        summary = BackupVerification.summary(reader.manifest)
        shards.start(state.shards.enumerated().map { StaticShard($1.engine, $1.version, index: Int32($0)) })

        var options = configuration.map { Cockpit.Options($0) } ?? Cockpit.Options()
        options.fetchEndOffsets = Cockpit.Options().fetchEndOffsets
        options.areActionsPaused = Cockpit.Options().areActionsPaused
        options.fitsOnDemand = true
        options.segments = segments
        options.source = .files(names: [lastComponent(ofPath: path)], until: time, report: summary)
        cockpit = Cockpit(shards, options, followUpStore: marks, campaignRecorder: campaigns)
        cockpit.history = history.map { HistoryQueries($0, nil, reportProblem: warn) }
        cockpit.completeHistory()
    }
}
