// Opens the files in which the cockpit (rfmd's web UI and query server) keeps its own data: the history of emitted
// events, the user accounts, the campaigns, and the follow-up marks, which record that a user has dealt with a
// customer.
import Analysis
import Cockpit
import Disk
import Glibc
import History
import Model
import Reporting
import Settings
import Telemetry

struct CockpitStores {
    let users: UserStore
    let tokens: TokenStore
    let followUps: FollowUpStore?
    let campaigns: CampaignRecorder?
    let segments: SegmentStore?
    private(set) var history: HistoryStore?
    private let logger: Logger
    /// A lock on the folder, so that no other cockpit writes there. It is nil if the folder is not writable.
    private let lock: FileLock?
    var isWritable: Bool { lock != nil }

    /// Opens the stores. If the folder is not writable, the cockpit still serves queries, but has no history and
    /// accepts no follow-up marks or campaigns.
    init(_ settings: CockpitSettings, _ campaignSettings: CampaignSettings, _ marker: AccessMarker, _ logger: Logger)
        throws(TextFailure)
    {
        self.logger = logger
        let folder = settings.folder.value
        if mkdir(folder, 0o750) == 0 { _ = FileReplacement.syncFolder("\(folder)/..") }
        lock = try CockpitStores.lock(folder, logger)
        if lock == nil {
            (followUps, history, campaigns) = (nil, nil, nil)
        } else {
            // A crash may have left an upload's files, even if uploads have since been turned off.
            UploadFolder(settings).delete()
            do throws(DatabaseFailure) {
                let limits = HistoryStore.Limits(
                    days: Int64(settings.historyDays), bytes: Int64(settings.historyBytes))
                let store = try HistoryStore("\(folder)/history.db", limits)
                if let damage = store.damageAtOpening { CockpitStores.logHistoryDamage(damage, store, logger) }
                history = store
            } catch { throw TextFailure(text: "\(folder)/history.db: \(error.text)") }
            followUps =
                settings.acceptsFollowUpMarks ? try CockpitStores.openFollowUps("\(folder)/ticks.db", logger) : nil
            campaigns = try CockpitStores.openCampaigns("\(folder)/campaigns.db", campaignSettings, logger)
        }
        segments = lock == nil ? nil : SegmentStore("\(folder)/segments.db")
        users = try UserStore("\(folder)/people")
        tokens = try TokenStore("\(folder)/tokens") {
            logger.notice(.tokenChanged, "API token changed", [("name", $0), ("access", $1.rawValue)])
            if $1 == .revoked { marker.write() }
        }
    }

    private static func lock(_ folder: String, _ logger: Logger) throws(TextFailure) -> FileLock? {
        do { return try FileLock("\(folder)/lock") } catch {
            guard case .cannotOpen(let reason) = error else {
                throw TextFailure(
                    text: "another cockpit is writing to \(folder): each cockpit needs its own cockpit.folder")
            }
            logger.warning(
                .cockpitFolderUnwritable, "the cockpit is running without history or follow-up marks",
                [("reason", "\(folder): \(reason)")])
            return nil
        }
    }

    private static func openFollowUps(_ path: String, _ logger: Logger) throws(TextFailure) -> FollowUpStore {
        do throws(DatabaseFailure) {
            return try FollowUpStore(path) { reason in
                logger.warning(
                    .followUpMarksRewritten, "the file of follow-up marks was damaged and has been rewritten",
                    [("file", path), ("reason", reason)])
            }
        } catch {
            let advice =
                ". It holds the users' follow-up marks, which rfmd cannot rebuild: restore it from a backup, "
                + "or add .aside to its name to start without them (docs/cockpit/access.md)"
            throw TextFailure(text: "\(path): \(error.text)\(error.isCorrupt ? advice : "")")
        }
    }

    private static func openCampaigns(_ path: String, _ settings: CampaignSettings, _ logger: Logger)
        throws(TextFailure)
        -> CampaignRecorder
    {
        if CampaignStore.noticeLoss(at: path) {
            logger.warning(.campaignsMissing, "the file of campaign results has vanished", [("file", path)])
        }
        do throws(DatabaseFailure) {
            return try CampaignRecorder(path, settings) { reason in
                logger.log(
                    .warning, .campaignsStalled, "campaign results are not being updated", [("reason", reason)],
                    id: "campaigns \(reason)")
            }
        } catch {
            let advice =
                ". It holds the campaign results: restore it from a backup, or add .aside to its name to keep only "
                + "what the topics still have (docs/operate/recover.md)"
            throw TextFailure(text: "\(path): \(error.text)\(error.isCorrupt ? advice : "")")
        }
    }

    /// Replaces the damaged history with an empty one. If that fails, the cockpit continues without a history.
    mutating func replaceHistory(damage: String) {
        guard let damaged = history else { return }
        do throws(DatabaseFailure) {
            history = try damaged.replacement()
            CockpitStores.logHistoryDamage(damage, damaged, logger)
        } catch {
            history = nil
            logger.warning(
                .historyStalled, "the history is not being updated",
                [("reason", "\(damaged.path): \(error.text); remove the file and restart the cockpit")])
        }
    }

    private static func logHistoryDamage(_ reason: String, _ store: HistoryStore, _ logger: Logger) {
        logger.warning(
            .historyDamaged, "the history was damaged: rebuilding it from the topics",
            [("reason", reason), ("moved_to", store.damagedPath)])
    }
}
