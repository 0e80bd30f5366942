// Reports in the log and in metrics whether the running rules have the fit that they need. A fit consists of a churn
// model and population statistics, and the active fit is said to be "in force". If a scheduled refit would move too
// many customers to another segment, it is "held back": it is published but not activated.
import Codec
import Model
import Reporting
import Rules
import Telemetry
import Worker

struct FitStatus {
    var inForce: FitRecord?
    var heldBack: FitRecord?
    /// The newest fit, if the rules cannot use it.
    var ignored: (key: String, reason: String)?
    var needsModel: Bool
    /// True if the orders from which the fit in force learned have changed since.
    var isOutdated = false
    /// True while a new shard's live records wait for the first fit.
    var isAwaited = false

    /// Whether the rules need a fit or a churn model that is not available.
    var isMissing: Bool { inForce == nil || needsModel && inForce?.fit.model == nil }

    var problems: [HealthProblem] {
        guard isOutdated, let inForce, let heldBack else { return [] }
        let text =
            "the orders have changed since the fit \(inForce.fit.id), and its successor is held back because it would "
            + "move too many customers"
        let remedy = "see who would move with 'rfmd fit', and apply it with 'rfmd fit --restore \(heldBack.fit.id)'"
        return [HealthProblem(.fitOutdated, text, remedy: remedy)]
    }

    // MARK: Log messages

    /// Logs what has changed since `previous`.
    func log(after previous: FitStatus?, to logger: Logger) {
        if let fit = inForce?.fit, fit != previous?.inForce?.fit {
            logger.log(
                .notice, .fitInForce, "a fit is active",
                [("fit", fit.id), ("as_of", CivilTime.text(fit.asOf)), ("customers", String(fit.customers))],
                id: "fit \(fit.id)")
        }
        if let ignored, ignored.key != previous?.ignored?.key {
            logger.warning(
                .fitIgnored, "the newest fit is ignored", [("key", ignored.key), ("reason", "it \(ignored.reason)")])
        }
        if isMissing, previous?.isMissing != true || inForce != previous?.inForce {
            let reason = inForce.map {
                "the fit \($0.fit.id) has no model: \($0.fit.customers.counted("customer")) and \($0.fit.historyDays.counted("day")) of history were not enough"
            }
            logger.warning(
                .fitMissing, "the rules use values that are unavailable until there is a fit",
                [
                    ("reason", reason ?? "no fit for these rules has been published"),
                    (
                        "remedy",
                        "rfmd makes a fit once there is enough data; 'rfmd import --send --fit' adds older orders from an export"
                    ),
                ])
        }
        if let heldBack, heldBack != previous?.heldBack {
            logger.warning(
                .fitHeldBack, "a refit is held back because it would move too many customers",
                [("fit", heldBack.fit.id), ("remedy", "run 'rfmd fit --restore \(heldBack.fit.id)' to apply it")])
        }
    }

    // MARK: Metrics

    func add(to metrics: inout MetricsText) {
        metrics.add(
            "rfmd_fit_missing", .gauge, "1 if the rules need a fit or a model, and there is none.", isMissing ? 1 : 0)
        metrics.add("rfmd_fit_awaited", .gauge, "1 while live records wait for the first fit.", isAwaited ? 1 : 0)
        if let inForce {
            metrics.add("rfmd_fit_info", .gauge, "The id of the active fit.", [([("id", inForce.fit.id)], 1)])
            metrics.add(
                "rfmd_fit_published_timestamp_seconds", .gauge, "When the active fit was published.",
                Double(inForce.publishedAt) / 1_000)
        }
        metrics.add("rfmd_fit_held_back", .gauge, "1 if a scheduled refit is held back.", heldBack == nil ? 0 : 1)
        if let heldBack, let ratio = heldBack.movedRatio {
            metrics.add(
                "rfmd_fit_held_back_moved_ratio", .gauge, "The share of customers that the held-back refit would move.",
                [([("id", heldBack.fit.id)], ratio)])
        }
    }
}

extension FitStatus {
    /// Returns nil if the rules need no fit, or if the published fits have not been read yet.
    init?(_ fits: PublishedFits?, _ configured: VersionCompatibility.CompiledVersion) {
        guard let fits, configured.rules.needsFit else { return nil }
        self.init(
            inForce: fits.inForce(for: configured), heldBack: fits.heldBack, ignored: fits.ignored(by: configured),
            needsModel: configured.rules.needsModel)
        isOutdated = inForce.map(fits.isOutdated) ?? false
    }
}
