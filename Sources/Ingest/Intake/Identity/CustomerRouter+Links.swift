// Lets an import apply the router's rules for links to ids that come from a table and not from a record.
import Codec

extension CustomerRouter {
    /// Routes an event of `account` that lists `id` in `also`, and ends the merge at once. Returns true if this has made
    /// `id` an alias.
    package func link(_ id: [UInt8], to account: [UInt8], at time: Int64) -> Bool {
        var state: ControlRecord?
        account.withUnsafeBytes { account in
            var event = RecordMapper.Event(.order, index: 0, isBackfill: true)
            (event.customer, event.time, event.isOrder, event.also) = (account, time, true, [id])
            _ = route([event], receivedAt: time, now: 0) { output in
                guard case .control(let record, _, _) = output, record.kind == .leave else { return }
                state = ControlRecord(.state)
                state?.merge = record.merge
            }
        }
        if let state { receive(state, of: id) { _ in } }
        _ = takeChanges()
        return state != nil
    }
}

extension IdentityPolicy {
    /// Returns true if the id names nobody.
    package func ignores(_ id: [UInt8]) -> Bool { id.withUnsafeBytes { id in ignored.contains { $0.matches(id) } } }
}
