// Selects the events that a destination receives.

/// Lists of accepted values. An empty list accepts everything. Each list applies only to events that have the
/// corresponding field. For example, `warnings` does not filter out a rung (segment) change on a ladder (segmentation).
package struct EventFilter: Sendable, Equatable {
    package var types: [String] = []
    package var ladders: [String] = []
    /// The rungs that a customer enters or leaves.
    package var rungs: [String] = []
    package var from: [String] = []
    package var to: [String] = []
    package var warnings: [String] = []
    package var tags: [String] = []
    /// The accepted causes: `event`, `deadline` (a timer), `version` (new rules) or `merge`.
    package var causes: [String] = []

    package init() {}

    package func accepts(_ event: OutputEvent) -> Bool {
        let move = event.ladder.map { ($0, event.from, event.to) }
        return accepts(event.type, cause: event.cause, warning: event.warning, tag: event.tag, move: move)
    }

    package func accepts(
        _ type: String, cause: String?, warning: String? = nil, tag: String? = nil,
        move: (ladder: String, from: String?, to: String?)? = nil
    ) -> Bool {
        func allows(_ list: [String], _ values: String?...) -> Bool {
            list.isEmpty || values.contains { $0.map(list.contains) ?? false }
        }
        guard allows(types, type), cause == nil || allows(causes, cause) else { return false }
        if warning != nil { return allows(warnings, warning) }
        if tag != nil { return allows(tags, tag) }
        guard let move else { return true }
        return allows(ladders, move.ladder) && allows(rungs, move.from, move.to) && allows(from, move.from)
            && allows(to, move.to)
    }
}
