// Finds the explicit statements about consents, and the contacts, in a mapped event. It decodes the event as the shard
// will, so that the two cannot disagree.
import Codec
import Model

package final class ConsentReader {
    private let decoder: RecordDecoder
    private let schema: PortraitSchema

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
        let statements = update.statements(
            schema, at: decoded.occurredAt, isLiveProfile: decoded.kind == .profile && !event.isBackfill)
        let contacts = update.filter { $0.kind == .text && schema.attributes[$0.field].type == .contact }
        return (ContactHistory(statements: statements), contacts.map { Array($0.bytes) })
    }
}
