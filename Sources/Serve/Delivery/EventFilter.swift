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
        func allows(_ list: [String], _ values: String?...) -> Bool {
            list.isEmpty || values.contains { $0.map(list.contains) ?? false }
        }
        guard allows(types, event.type), event.cause == nil || allows(causes, event.cause) else { return false }
        if event.warning != nil { return allows(warnings, event.warning) }
        if event.tag != nil { return allows(tags, event.tag) }
        guard event.ladder != nil else { return true }
        return allows(ladders, event.ladder) && allows(rungs, event.from, event.to) && allows(from, event.from)
            && allows(to, event.to)
    }
}
