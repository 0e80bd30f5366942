// Sets up erasure in the cockpit (rfmd's web UI): it reads the topic of erased customer ids, and removes those
// customers from its files.
import Cockpit
import Codec
import Config
import Folders
import Glibc
import History
import Intake
import Reporting
import Settings
import Telemetry
import Threads
import Worker

extension StoreEraser {
    /// Returns nil unless erasure is configured.
    static func configured(_ configuration: Configuration, _ stores: CockpitStores, _ logger: Logger) -> StoreEraser? {
        guard let policy = configuration.erasure else { return nil }
        let report: @Sendable (String) -> Void = { reason in
            logger.log(
                .warning, .cockpitErasureStalled, "erased customers are not being removed from the cockpit's files",
                [("reason", reason)], id: "erasure \(reason)")
        }
        let client = configuration.brokers(
            instance: "\(configuration.instance)-erased", onLog: logger.librdkafkaHandler())
        let erased = ErasedIDs(
            topic: configuration.outputs.erased, zone: configuration.version.zone,
            reader: { [client] () throws(TransportFailure) in try client.reader() })
        // Turning off `cockpit.ticks` leaves existing follow-up marks and notes on disk. Open the file anyway, so that
        // erased customers are removed from it.
        var followUps = stores.followUps
        let folder = configuration.settings.cockpit.folder.value
        let path = "\(folder)/ticks.db"
        if followUps == nil, access(path, F_OK) == 0 {
            do throws(DatabaseFailure) { followUps = try FollowUpStore(path) } catch {
                report("\(path): \(error.text)")
            }
        }
        let clock = TrustedClock(configuration.settings)
        let eraser = StoreEraser(
            erased, followUps: followUps, campaigns: stores.campaigns?.store, period: policy.period,
            deleteCopies: {
                ServiceFile.deleteExpiredCopies(in: folder, policy, now: clock.now())
            },
            reportProblem: report)
        if let history = stores.history { eraser.attach(history) }
        return eraser
    }
}
