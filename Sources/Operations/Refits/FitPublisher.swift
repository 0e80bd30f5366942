// Computes fits from the live state, and publishes them for the daemons.
import Analysis
import Codec
import Config
import Model
import Offline
import Queries
import Rules
import Settings
import TextIO
import Threads
import Topics
import Worker

package struct FitPublisher {
    private let configuration: Configuration
    private let topic: VersionsTopic
    private let reporter: Reporter
    private let runner: CustomerQueryRunner
    private let show: (FitReport) -> Void

    package init(
        _ configuration: Configuration, _ topic: VersionsTopic, _ reporter: Reporter,
        show: @escaping (FitReport) -> Void
    ) {
        self.configuration = configuration
        self.topic = topic
        self.reporter = reporter
        self.show = show
        runner = CustomerQueryRunner(configuration, reporter)
    }

    private func currentPolicy() throws(TextFailure) -> RefitPolicy {
        RefitPolicy(configuration: configuration, fits: try topic.read().fits, now: topic.clock.now())
    }

    // MARK: Manual actions

    package func activateNewFit(horizon: Int64?) throws(TextFailure) {
        let fit = try fitLiveState(horizon: horizon)
        if let reason = try currentPolicy().objection(toNew: fit) { throw Self.refusal(of: fit, reason) }
        try activate(fit)
    }

    private static func refusal(of fit: Fit, _ reason: String) -> TextFailure {
        TextFailure(text: "the fit \(fit.id) was not applied: \(reason)")
    }

    private func fitLiveState(horizon: Int64?) throws(TextFailure) -> Fit {
        if let warning = BacklogCheck.warning(configuration) { reporter.notice(warning) }
        defer { runner.reportWarnings(to: reporter.notice) }
        let report = try runner.fit(configuration, horizon: horizon)
        show(report)
        return report.fit
    }

    package func restore(_ id: String) throws(TextFailure) {
        guard let record = try topic.read().fits.records.first(where: { $0.fit.id == id }) else {
            throw TextFailure(
                text: "there is no fit '\(ShellText.escaped(id))': 'rfmd fit --list' shows the published fits")
        }
        try activate(record.fit)
    }

    package func activate(_ fit: Fit) throws(TextFailure) {
        let policy = try currentPolicy()
        let shortfall = fit.shortfall(for: configuration.compiled).map { "it \($0)" }
        if let reason = shortfall ?? fit.reasonNotToApply(for: configuration.rules) {
            throw Self.refusal(of: fit, reason)
        }
        var published = fit
        // A fit that is restored may have been the silent one.
        published.isSilent = false
        if policy.fits.records.isEmpty {
            let client = configuration.brokers(instance: "fit")
            published = FirstFit.prepare(fit, configuration, client, runner, report: reporter.result)
        }
        try topic.publish(published)
        reporter.result("Published the fit \(fit.id). Every running daemon in the group will load it within seconds.\n")
    }

    /// Adds the values that the configured rules lack to the fit in force. Returns the reason if nothing was published.
    package func extendFit() throws(TextFailure) -> String? {
        let policy = try currentPolicy()
        let client = configuration.brokers(instance: "fit")
        guard let running = try client.ask(CommittedRules(comparedTo: configuration, client)).running else {
            return "there are no customers yet"
        }
        let isFirst = policy.fits.inForce(for: running) == nil
        // An earlier 'rfmd fit --apply' has prepared for the new rules.
        if isFirst && policy.isFresh { return "the rules already have a fit" }
        let record = try policy.fits.extended(for: configuration.rules, after: running, now: policy.now) {
            () throws(TextFailure) in try runner.fit(configuration).fit
        }
        guard let record else { return "the rules lack no value that can be added" }
        if isFirst, let reason = record.fit.reasonNotToApply(for: configuration.rules) { return reason }
        if try topic.read().fits.records != policy.fits.records { return try extendFit() }
        try topic.write([VersionsRecord(record).encoded(group: client.group)])
        reporter.result("Published the fit \(record.fit.id), which moves nobody until the new rules are in force.\n")
        return nil
    }

    // MARK: Scheduled refits

    /// Returns the reason if nothing was published.
    package func refitIfDue() throws(TextFailure) -> String? {
        let policy = try currentPolicy()
        if let reason = policy.reasonToWait { return reason }
        if let reason = try BacklogCheck.problem(configuration) { return reason }
        // The configuration file may hold rules that were never reloaded, so count the customers who would move under
        // the running rules.
        let report = try runner.fit(configuration, keepsRunningRules: true)
        if try topic.read().fits.records != policy.fits.records {
            return "another fit was published in the meantime"
        }
        let share = report.moves.largestShare
        switch policy.decision(for: report.fit, movedShare: share) {
        case .discard(let reason): return reason
        case .publish:
            show(report)
            try activate(report.fit)
        case .holdBack:
            try topic.publish(
                report.fit, heldBackShare: UInt16((share * Double(FitRecord.shareDenominator)).rounded(.up)))
            show(report)
            reporter.result(
                "This refit is held back, because it would move more than \(configuration.settings.fit.maxMovedPercent) % "
                    + "of the buyers on a ladder, or change their warnings (fit.max_moved).\nTo apply it, run 'rfmd fit --restore \(report.fit.id)'.\n"
            )
        }
        return nil
    }
}
