// Keeps what an order update still says although a newer one is in force. Such an update counts as a duplicate.
import Model
import Rules

extension Engine {
    /// Call it with an update that `applyOrderState` has found to be a duplicate.
    @inline(never)
    func noteOutdatedUpdate(_ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>) {
        let key = orderKey(input)
        guard rules.edition >= .third, let state = input.orderState?.pointee, let time = state.updatedAt,
            let latest = find(.latest, of: key, row)?.pointee, time < latest.time
        else { return }
        if !input.isImported && time > liveTime(of: key, row) ?? .min { setLiveTime(time, of: key, row) }
    }

    /// Returns the time of an order's newest live update, if one is known.
    func liveTime(of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Int64? {
        guard let latest = find(.latest, of: order, row)?.pointee else { return nil }
        return latest.flags.contains(.exportTime) ? find(.liveTime, of: order, row)?.pointee.time : latest.time
    }

    /// Stores that time for an order whose newest update is an import, or removes it.
    func setLiveTime(_ time: Int64?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        if let stored = find(.liveTime, of: order, row) { remove(stored - store.first(of: row), row) }
        if let time { append(Entry(.orderState, key: order, time: time, value: 0, flags: .liveTime), row) }
    }
}
