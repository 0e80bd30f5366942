// Finds the explicit statements about consents, and the contacts, in a mapped event. It decodes the event as the shard
// will, so that the two cannot disagree.
import Codec
import Model

package final class ConsentReader {
    private let decoder: RecordDecoder
    private let schema: PortraitSchema
    /// Set while a leap of the clock is held. A grant that is dated after `start` counts from `knownTime`, as in the
    /// shard. It would otherwise override every refusal until its date.
    package var leap: (start: Int64, knownTime: Int64)?

    /// `topic` is the one that the intake writes its events to. Returns nil if no consent is declared.
    package init?(_ version: Version, topic: String) {
        guard !version.schema.fields(of: .consent).isEmpty,
            let mapping = version.mappings.first(where: { $0.topic == topic })
        else { return nil }
        schema = version.schema
        decoder = RecordDecoder(mapping, money: version.money, schema: schema, contact: version.contact)
    }

    /// True if customers have an email address that a grant can belong to.
    var readsAddresses: Bool { schema.addressField != nil }

    /// Returns true if the event grants a consent or begins a double opt-in, and that can be tied to an address.
    func isSignUp(_ event: RecordMapper.Event) -> Bool {
        guard readsAddresses, case .event = decoder.decode(event.json, headers: nil) else { return false }
        return PortraitUpdate(decoder.event.pointee.portrait).contains {
            $0.kind == .integer && schema.attributes[$0.field].type == .consent && $0.consent != .refused
        }
    }

    /// An unsubscribe without a usable time is dated `receivedAt`.
    func read(_ event: RecordMapper.Event, receivedAt: Int64, now: Int64) -> (
        said: ContactHistory, contacts: [[UInt8]]
    ) {
        switch decoder.decode(event.json, headers: nil) {
        case .event, .pendingOrder: break
        case .skipped, .rejected:
            let refusals = decoder.salvageRefusals(latest: event.time ?? now, fallback: min(receivedAt, now))
            return (refusals?.history ?? ContactHistory(), [])
        }
        if decoder.event.pointee.occurredAt > now { _ = decoder.redateUnsubscribe(to: min(receivedAt, now)) }
        let decoded = decoder.event.pointee
        let update = PortraitUpdate(decoded.portrait)
        var statements = update.statements(
            schema, at: decoded.occurredAt, isLiveProfile: decoded.kind == .profile && !event.isBackfill)
        if let leap, decoded.occurredAt > leap.start {
            for index in statements.indices where !statements[index].isRefusal {
                statements[index].time = leap.knownTime
            }
        }
        let contacts = update.filter { $0.kind == .text && schema.attributes[$0.field].type == .contact }
        return (ContactHistory(statements: statements), contacts.map { Array($0.bytes) })
    }
}
