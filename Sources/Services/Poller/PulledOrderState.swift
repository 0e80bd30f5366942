// The states of an order in the poller's file, and the one table of their transitions. `PulledOrderStore` derives every
// change of a state from that table, including those that it makes in SQL.
//
// A reading fetches orders from the source, and a reread is a reading of all of them. The mark is the progress that the
// poller has committed to the input. A shop's webhook about the trash says only that an order was deleted or restored.

/// How the pull's input relates to an order. The file holds the raw values.
///
/// These invariants hold:
/// - A reading may skip an unchanged order only in `current` and `removed`, because only then does the input have the
///   record with the row's digest. The file is committed before the input, so a poller begins by applying `recordLost`
///   to the batches that its mark does not cover.
/// - No state is final. What the source says about an order always wins over what the file has concluded.
/// - A reread expects to find every order that is not `removed` or `kept`.
enum PulledOrderState: String, CaseIterable {
    /// Nothing has to be written while the order keeps its digest.
    case current
    /// The order must be written again, even if it is unchanged.
    case stale
    /// A webhook about the trash has overridden the fetched order, which must therefore be looked up.
    case overridden
    /// The shop has deleted the order, and the input has the record that removes it.
    case removed
    /// The source no longer has the order, and it stays as it is.
    case kept

    /// The state of an order without a row, and of a row whose state is unknown. Writing an order again does no harm.
    static let initial = stale

    enum Event: CaseIterable {
        /// A reading has brought the order, and the input has whatever record it needs.
        case read
        /// A reading has brought the order, but a later one has to write it.
        case postponed
        /// The source has answered with an error for the order.
        case unreadable
        /// A look-up has shown that the shop has deleted the order.
        case deleted
        /// The input may lack the order's latest record, as after a kill or a restore.
        case recordLost
        /// A webhook about the trash has arrived, and is no older than the order's latest record.
        case webhook
        /// Such a webhook is older than that record.
        case olderWebhook
        /// A reread has not found an order that is old enough for the shop to have pruned it.
        case pruned
        /// The source lacks the order, and rfmd does not ask for it. An operator may have said so, or the source may be
        /// a query or another shop.
        case abandoned
    }

    /// Returns the state after the event, or nil if the event does not apply to an order in this state.
    func transition(on event: Event) -> PulledOrderState? {
        switch (self, event) {
        case (_, .read): .current
        case (_, .postponed), (_, .unreadable): .stale
        case (_, .deleted): .removed
        case (.current, .recordLost), (.removed, .recordLost): .stale
        case (_, .webhook): .overridden
        // In these states, the later record may not be in the input.
        case (.stale, .olderWebhook), (.overridden, .olderWebhook), (.kept, .olderWebhook): .overridden
        // An overridden order is left out, because only a look-up can undo the webhook.
        case (.current, .pruned), (.stale, .pruned): .kept
        case (.current, .abandoned), (.stale, .abandoned), (.overridden, .abandoned): .kept
        default: nil
        }
    }

    /// An event that does not apply changes nothing.
    func after(_ event: Event) -> PulledOrderState { transition(on: event) ?? self }

    var isUpToDate: Bool { self == .current || self == .removed }
    var isInSource: Bool { self != .removed && self != .kept }
}

// MARK: The same in SQL

extension PulledOrderState {
    /// Returns the condition that a row's state passes the test. It lists the states for which the test differs from that
    /// for `initial`, so that an unknown state counts as `initial`.
    static func condition(_ passes: (PulledOrderState) -> Bool) -> String {
        let exceptions = allCases.filter { passes($0) != passes(initial) }.map { "'\($0.rawValue)'" }
        return "state \(passes(initial) ? "NOT IN" : "IN") (\(exceptions.joined(separator: ", ")))"
    }
}

extension PulledOrderState.Event {
    /// The condition that the event applies to a row.
    var condition: String { PulledOrderState.condition { $0.transition(on: self) != nil } }

    /// The assignment that applies the event to a row.
    var assignment: String {
        let branches = PulledOrderState.allCases.map { "WHEN '\($0.rawValue)' THEN '\($0.after(self).rawValue)'" }
        return
            "state = CASE state \(branches.joined(separator: " ")) ELSE '\(PulledOrderState.initial.after(self).rawValue)' END"
    }
}
