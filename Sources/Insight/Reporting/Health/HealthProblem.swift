// Something about the running shop that a person must put right. `rfmd status`, the metrics, the cockpit and the alert
// events all show the same list of these (docs/operate/monitor.md).

package struct HealthProblem: Equatable, Sendable {
    /// The gravest comes first. The names are a public interface.
    package enum Kind: String, CaseIterable, Sendable {
        case logDamaged = "log_damaged"
        case serviceStopped = "service_stopped"
        case serviceAbsent = "service_absent"
        case serviceSilent = "service_silent"
        case clockLeapt = "clock_leapt"
        case stateAhead = "state_ahead"
        case tokenNotRenewed = "token_not_renewed"
        case shardsUnserved = "shards_unserved"
        case groupUnknown = "group_unknown"
        case importAwaited = "import_awaited"
        case diskNearlyFull = "disk_nearly_full"
        case lagHigh = "lag_high"
        case memoryNearlyFull = "memory_nearly_full"
        case secretMissing = "secret_missing"
        case pullFailed = "pull_failed"
        case ordersNotCounted = "orders_not_counted"
        case sourceWithoutEvents = "source_without_events"
        case statusUnknown = "status_unknown"
        case sourceStopped = "source_stopped"
        case ordersNotUpdated = "orders_not_updated"
        case webhooksMissed = "webhooks_missed"
        case changesUnannounced = "changes_unannounced"
        case snapshotCopiesFailing = "snapshot_copies_failing"
        case backupUnreachable = "backup_unreachable"
        case backupUnmounted = "backup_unmounted"
        case backupFailed = "backup_failed"
        case backupOverdue = "backup_overdue"
        case backupCopyOverdue = "backup_copy_overdue"
        case backupOfOtherShop = "backup_of_other_shop"
        case destinationPaused = "destination_paused"
        case nothingDelivered = "nothing_delivered"
        case addressesMissing = "addresses_missing"
        case messagesMissed = "messages_missed"
        case messagesOrphaned = "messages_orphaned"
        case actionsPaused = "actions_paused"
        case reloadRejected = "reload_rejected"
        case configurationInvalid = "configuration_invalid"
        case topicsInvalid = "topics_invalid"
        case inputsDiffer = "inputs_differ"
        case rulesDiffer = "rules_differ"
        case editsLeftOut = "edits_left_out"
        case fitOutdated = "fit_outdated"

        /// Whether a failed check of /readyz says the same. No other problem affects the readiness.
        package var failsReadiness: Bool { self == .logDamaged || self == .serviceStopped }

        /// Whether a service may have further problems that nobody can see while this one lasts.
        var hidesOthers: Bool { [.serviceAbsent, .serviceSilent, .groupUnknown].contains(self) }
    }

    package let kind: Kind
    /// The destination, the input's topic or the route's path that has the problem. Each gets an alert of its own.
    package let subject: String?
    /// What is wrong. Like the remedy, it has neither a capital letter nor a full stop.
    package let text: String
    package let remedy: String

    package init(_ kind: Kind, about subject: String? = nil, _ text: String, remedy: String) {
        (self.kind, self.subject, self.text, self.remedy) = (kind, subject, text, remedy)
    }

    package func about(_ subject: String) -> HealthProblem { HealthProblem(kind, about: subject, text, remedy: remedy) }
}

extension [HealthProblem] {
    package var gravestFirst: Self { HealthProblem.Kind.allCases.flatMap { kind in filter { $0.kind == kind } } }

    /// Writes the member `problems`, unless there are none.
    package func write(to json: JSONWriter) {
        if isEmpty { return }
        json.objects("problems", gravestFirst) { problem in
            json.string("kind", problem.kind.rawValue)
            if let subject = problem.subject { json.string("about", subject) }
            json.string("text", problem.text)
            json.string("remedy", problem.remedy)
        }
    }
}
