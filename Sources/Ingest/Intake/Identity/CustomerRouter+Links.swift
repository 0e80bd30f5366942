// Applies the router's usual linking rules to customer ids that come from an imported table rather than a record. A
// link is a merge that rfmd infers because two ids, such as an account and a guest's email address, appear together.
import Codec

extension CustomerRouter {
    /// Tries to link `id` to `account`, by routing an order from `account` that lists `id` as an additional id. The
    /// merge completes immediately. Returns true if `id` was merged, or a payer who shares it.
    package func link(_ id: [UInt8], to account: [UInt8], at time: Int64) -> Bool {
        var (state, merged): (ControlRecord?, [UInt8]) = (nil, id)
        account.withUnsafeBytes { account in
            var event = RecordMapper.Event(.order, index: 0, isBackfill: true)
            (event.customer, event.time, event.isOrder, event.also) = (account, time, true, [id])
            _ = route([event], receivedAt: time, now: 0) { output in
                guard case .control(let record, let leaving, _) = output, record.kind == .leave else { return }
                (state, merged) = (ControlRecord(.state), leaving)
                state?.merge = record.merge
            }
        }
        if let state { receive(state, of: merged) { _ in } }
        _ = takeChanges()
        return state != nil
    }
}

extension IdentityPolicy {
    /// Returns true if the id matches `identity.ignore`, which lists placeholder ids.
    package func ignores(_ id: [UInt8]) -> Bool { id.withUnsafeBytes { id in ignored.contains { $0.matches(id) } } }

    func isStaff(_ id: [UInt8]) -> Bool { id.withUnsafeBytes { id in staff.contains { $0.matches(id) } } }
}
