// Computes what `rfmd explore` shows. It first computes a fit (a churn model and population statistics) from the
// events. It then replays the events with that fit, and records the history for the cockpit (rfmd's web UI). The result
// is the same as running `rfmd fit` followed by `rfmd replay --fit`.
import Analysis
import Cockpit
import Codec
import Config
import Engine
import Glibc
import History
import Intake
import Model
import Reporting
import Rules
import TextIO
import Threads

package struct ExploredShop {
    /// The point in time that the cockpit shows, in ms.
    package let time: Int64
    /// Describes what is shown and which fit was used.
    package private(set) var report = "\n"
    private var engines: [Engine] = []
    private var version: Version
    private let history: HistoryStore
    private let reporter: Reporter

    /// The number of days of history to keep.
    private static let historyDays: Int64 = 3_660
    /// The number of changes that a thread buffers before writing them.
    private static let changesPerWrite = 20_000

    /// The replay state for a subset of the customers. Each part is confined to one thread until that thread is joined.
    private final class Part: @unchecked Sendable {
        let engine: Engine
        var recorder: PastRecorder?
        /// The number of events that were left out because they exceeded a state limit.
        var refusedCount = 0
        var failure: DatabaseFailure?

        init(_ version: Version) {
            engine = Engine(
                rules: version.ruleset(with: version.fit), limits: version.limits, hashKey: Genesis.fixedHashKey,
                indexSeed: .random(in: 0 ... .max))
            engine.contactMemory = ContactLedger()
        }
    }

    package init(_ events: EventLog, _ configuration: Configuration, until time: Int64, _ reporter: Reporter)
        throws(TextFailure)
    {
        (self.time, version, self.reporter) = (time, configuration.version, reporter)
        version.clockMode = .event
        do throws(DatabaseFailure) {
            history = try HistoryStore(Database.inMemory, .init(days: ExploredShop.historyDays, bytes: .max))
        } catch { throw TextFailure(text: "cannot store the history: \(error.text)") }
        if configuration.rules.needsFit { fit(events, configuration) }
        do throws(DatabaseFailure) { try replay(events) } catch {
            throw TextFailure(text: "cannot store the history: \(error.text)")
        }
    }

    /// Replays the events in parallel, splitting the customers among the threads. Returns the parts that have
    /// customers.
    private func play(_ events: EventLog, _ version: Version, _ title: String, prepare: (Part) -> Void = { _ in })
        -> [Part]
    {
        let parts = (0..<min(max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))), 8)).map { _ in Part(version) }
        for part in parts { prepare(part) }
        let threads = parts.enumerated().map { [time, history, reporter] index, part in
            SystemThread("explore-\(index)") {
                let progress = index == 0 ? reporter.makeProgressLine() : nil
                defer { progress?.end() }
                func write(atLeast count: Int) {
                    guard let recorder = part.recorder, recorder.pendingCount >= count, part.failure == nil else {
                        return
                    }
                    do throws(DatabaseFailure) { try recorder.flush(to: history) } catch { part.failure = error }
                }
                part.refusedCount = events.play(
                    part.engine, until: time, part: index, of: parts.count, onEffect: part.recorder?.record
                ) { percent in
                    progress?.show("\(title): \(percent) %")
                    write(atLeast: ExploredShop.changesPerWrite)
                }
                part.recorder?.countMoves(of: part.engine)
                write(atLeast: 1)
            }
        }
        for thread in threads { thread.join() }
        return parts.filter { $0.engine.customerCount + $0.engine.visitorCount > 0 }
    }

    private mutating func fit(_ events: EventLog, _ configuration: Configuration) {
        // The fit does not need the playbooks (automated campaigns), so leave them out unless one of them extends order
        // retention.
        let lean = version.withoutPlaybooks
        let retainsEnough = lean.ruleset(with: lean.fit).retentionDays == configuration.rules.retentionDays
        let fit = Fit(
            play(events, retainsEnough ? lean : version, "Fitting").map(\.engine), rules: configuration.rules,
            currency: version.money.currency,
            horizon: configuration.fitHorizon)
        if let reason = fit.reasonNotToApply(for: configuration.rules) {
            report += "There is no fit, so the rules use their fallbacks: \(fit.missingModelReason ?? reason)\n"
            return
        }
        version.fit = fit
        let horizon = fit.model.map { "; churn risk is the chance of no order in \($0.horizon.counted("day"))" }
        report += "Fitted on \(fit.customers.counted("customer"))\(horizon ?? "")\n"
    }

    private mutating func replay(_ events: EventLog) throws(DatabaseFailure) {
        let today = version.zone.day(of: time)
        let firstDay = today - ExploredShop.historyDays
        let newRecorder = { PastRecorder($0, days: firstDay...today - 1, firstDayWithChanges: firstDay) }
        let parts = play(events, version, "Reconstructing history") { part in
            (part.engine.archive, part.recorder) = (OrderArchive(), newRecorder(part.engine.rules))
        }
        if let failure = parts.compactMap(\.failure).first { throw failure }
        let recorder = newRecorder(version.ruleset(with: version.fit))
        for other in parts.compactMap(\.recorder) { recorder.addCounts(of: other) }
        // The last day has no stored counts, because reports compute them from the state. Include that day in the
        // reconstructed range anyway.
        try recorder.finish(history, end: time + 1) { $0.lastDay = today }
        engines = parts.map(\.engine)
        describe(refusedCount: parts.reduce(0) { $0 + $1.refusedCount })
    }

    private mutating func describe(refusedCount: Int) {
        let date = CivilTime.text(version.zone.day(of: time) * CivilTime.millisecondsPerDay).prefix(10)
        let customers = engines.reduce(0) { $0 + $1.customerCount }
        report +=
            "Showing \(customers.counted("customer")) as of \(date), in \(version.money.currency) and the time zone \(version.zone.name)\n"
        var (pendingDowngrades, prospects) = (0, 0)
        for reader in engines.map(CustomerReader.init) {
            prospects += (0..<reader.customerCount).count { reader.features($0).ordersTotal == 0 }
            pendingDowngrades += (0..<reader.customerCount).count { ordinal in
                version.ladders.indices.contains { reader.pendingDowngrade(of: ordinal, on: $0) != nil }
            }
        }
        if prospects > 0 { report += "Among them: \(prospects.counted("prospect")) without an order, shown apart\n" }
        if pendingDowngrades > 0 {
            report +=
                "\(pendingDowngrades.counted("customer is", "customers are")) in the grace period before a downgrade. A daemon that imports "
                + "these orders grants no grace period, so it starts with fewer customers in the higher tiers (docs/cockpit/views.md)\n"
        }
        if refusedCount > 0 {
            report +=
                "Left out: \(refusedCount.counted("event")) that exceeded a state limit (docs/reference/limits.md)\n"
        }
    }

    /// Returns a cockpit for this shop. Follow-up marks, segments and campaigns last until the process ends.
    package func cockpit(_ options: Cockpit.Options, _ settings: CampaignSettings = CampaignSettings())
        throws(TextFailure)
        -> Cockpit
    {
        let shards = FollowedShards()
        shards.start(engines.enumerated().map { StaticShard($1, version, index: Int32($0)) })
        do throws(DatabaseFailure) { try history.recordProspects(of: shards, version.ruleset(with: version.fit)) } catch
        {
            throw TextFailure(text: "cannot store the history: \(error.text)")
        }
        var options = options
        options.fitsOnDemand = true
        options.segments = SegmentStore(Database.inMemory)
        let warn: @Sendable (String) -> Void = { [reporter] in reporter.notice("rfmd explore: \($0)\n") }
        let marks: FollowUpStore
        let campaigns: CampaignRecorder
        do throws(DatabaseFailure) {
            marks = try FollowUpStore(Database.inMemory)
            campaigns = try CampaignRecorder(Database.inMemory, settings, reportProblem: warn)
        } catch {
            throw TextFailure(text: "cannot store follow-up marks and campaigns: \(error.text)")
        }
        let cockpit = Cockpit(shards, options, followUpStore: marks, campaignRecorder: campaigns)
        cockpit.history = HistoryQueries(history, nil, reportProblem: warn)
        return cockpit
    }
}
