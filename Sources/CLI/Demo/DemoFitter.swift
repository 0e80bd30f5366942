// Periodically computes and publishes a fit from the demo's simulated customers, as the systemd timer `rfmd-fit.timer`
// does for a real shop. A fit is a churn model plus population statistics.
import Analysis
import Codec
import Config
import Engine
import Model
import Rules
import Settings
import Topics
import Worker

package final class DemoFitter {
    private let configuration: Configuration
    /// A copy of the customers' state. `rfmd fit` would use the state in the cockpit (rfmd's query server) instead.
    private let engine: Engine
    private let applier: RecordApplier
    private var days: Int64 = 0
    /// The playbook actions that fell due in `engine` on the latest day. A playbook is an automated campaign. `engine`
    /// has no fit, so these actions match the daemon's only for playbooks that do not need a fit.
    package private(set) var dueActions: [(customer: String, playbook: String)] = []

    package init(_ configuration: Configuration) {
        self.configuration = configuration
        engine = Engine(rules: configuration.rules, hashKey: Genesis.fixedHashKey)
        applier = RecordApplier(engine: engine, version: configuration.version)
    }

    /// Applies the next day's records, and publishes a fit if one is due. Returns a line to print if this is the first
    /// fit, and nil otherwise.
    package func endDay(_ records: [DemoRecord]) throws(TextFailure) -> String? {
        for record in records {
            let context = RecordContext(input: 0, key: nil, timestamp: record.occurredAt, wallTime: record.occurredAt)
            _ = record.value.withUnsafeBytes { applier.applyStandalone($0, context, isKeyed: false) }
        }
        repeat { engine.finishSlice(advancingTo: nil) } while !engine.isSettled
        dueActions = []
        engine.takeEffects { [self] effect in
            guard effect.kind == .actionDue else { return }
            dueActions.append(
                (String(decoding: effect.customer, as: UTF8.self), String(decoding: effect.name, as: UTF8.self)))
        }
        days += 1
        let sinceFirstFit = (days - 1 - ChurnModel.minHistoryDays) * CivilTime.millisecondsPerDay
        guard sinceFirstFit >= 0, sinceFirstFit % configuration.settings.fit.interval == 0 else { return nil }
        let fit = Fit([engine], rules: configuration.rules, currency: configuration.version.money.currency)
        try VersionsTopic(configuration)?.publish(fit)
        guard sinceFirstFit == 0 else { return nil }
        let model =
            fit.model.map { "churn_risk looks \($0.horizon) days ahead" }
            ?? "no churn model, because \(fit.missingModelReason ?? "")"
        return "\(CivilTime.text(fit.asOf).prefix(10))  fitted on \(fit.customers) customers: \(model)"
    }
}
