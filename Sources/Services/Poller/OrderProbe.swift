// Maps and decodes a fetched order before it is written, as the intake and a shard will. That shows whether the order
// counts. A source also still has the orders of erased people, and these must not be stored in the input again.
import Codec
import Config
import Intake
import Model
import Pull
import Reporting
import Settings
import TextIO
import Worker

/// What becomes of one reading of an order.
struct Verdict {
    var outcome: OrderOutcome
    /// The amount after refunds, in minor units of the base currency.
    var net: Int64 = 0
    /// Why an order that will be retried does not count. It holds nothing about the customer.
    var reason: String?
    /// When to look for the order again, if no poll has brought it by then.
    var due: Int64?
    /// False if the input has no use for the record.
    var needsRecord = true
    /// The digests of the buyer's ids.
    var buyer: [UInt64] = []
}

final class OrderProbe {
    private let mapper: RecordMapper
    private let decoder: RecordDecoder
    private let input: String
    private let configuration: Configuration
    private var erased: ErasedTopic

    init(_ mapping: SourceMapping, _ configuration: Configuration) {
        (input, self.configuration) = (mapping.topic, configuration)
        mapper = RecordMapper(mapping, owners: UnknownOwners())
        let (version, events) = (configuration.version, Configuration.eventsTopic(configuration.settings))
        guard let native = version.mappings.first(where: { $0.topic == events }) else {
            preconditionFailure("a configuration with a pull has the intake's topic")
        }
        decoder = RecordDecoder(
            native, money: version.money, schema: configuration.settings.schema, contact: version.contact)
        erased = ErasedTopic(configuration.outputs.erased)
    }

    func refreshErasures(_ reader: any LogReader) throws(TransportFailure) {
        guard configuration.erasure != nil, try erased.refresh(reader) else { return }
        mapper.router = CustomerRouter(
            identity: configuration.identity, erasure: configuration.erasure, erased: erased.list)
    }

    /// Returns nil if the order may be that of an erased person. `mayCount` says whether an earlier record may
    /// have made it count, and `now` is the time that its record would get.
    func judge(_ order: PulledOrder, mayCount: Bool, now: Int64) -> Verdict? {
        // The mapper borrows the value.
        order.value.withUnsafeBytes { value in
            var record = SourceRecord(topic: input, partition: 0, offset: 0, timestamp: now, key: nil, value: value)
            record.latestEventTime = now + configuration.version.maxFuture
            let outcome = mapper.read(record)
            if mayBeErased(outcome) { return nil }
            switch outcome {
            case .events: return judgeEvents(mayCount: mayCount, now: now)
            case .skipped(.pending): return unpaid
            case .skipped(.anonymousCustomer): return Verdict(outcome: .withoutCustomer)
            case .skipped, .waiting: return Verdict(outcome: .skipped)
            case .rejected(let rejection):
                // Only the intake knows whose order this is, as it must for an anonymised one.
                let needsOwner = mapper.hasReadErasure || rejection.unknownOrder != nil
                return needsOwner ? Verdict(outcome: .withoutCustomer) : Self.verdict(rejection)
            }
        }
    }

    private func mayBeErased(_ outcome: RecordMapper.Outcome) -> Bool {
        if erased.list.isEmpty { return false }
        switch outcome {
        case .skipped(.erased): return true
        // The mapper skips these before it looks at the customer, and they count for nothing.
        case .skipped(.skipRule), .skipped(.test), .skipped(.noMatchingRule): return true
        case .events, .skipped, .rejected, .waiting: return mapper.hasOrderFromBeforeErasure()
        }
    }

    private var unpaid: Verdict { Verdict(outcome: mapper.guessedStatus == nil ? .unpaid : .unconfirmed) }

    private func judgeEvents(mayCount: Bool, now: Int64) -> Verdict {
        guard let event = mapper.events.first(where: { $0.kind == .order || $0.kind == .purchase }) else {
            return Verdict(outcome: .skipped)
        }
        var state: OrderState?
        switch decoder.decode(event.json) {
        case .rejected(let rejection): return Self.verdict(rejection)
        case .event: state = event.kind == .order ? decoder.orderState.pointee : OrderState(isVoided: false)
        case .pendingOrder, .skipped: break
        }
        let latest = max(event.occurredAt, (state?.updatedAt ?? 0) - RecordApplier.clockTolerance)
        if case let due = latest - configuration.version.maxFuture, due > now {
            // Its record would only be rejected. An opt-out in it must not wait, however.
            let hasOptOut = !mapper.refusals.isEmpty
            if state?.isVoided == true && !mayCount { return Verdict(outcome: .cancelled, needsRecord: hasOptOut) }
            return Verdict(outcome: .early, reason: "the date is in the future", due: due, needsRecord: hasOptOut)
        }
        guard let state else { return unpaid }
        var returned = state.returned ?? 0
        if decoder.event.pointee.isForeignCurrency {
            returned = decoder.paid.pointee.rate.toBase(returned, places: configuration.version.money.exponent)
        }
        let net = (decoder.event.pointee.amount ?? 0) - returned
        if state.isVoided || returned > 0 && net <= 0 { return Verdict(outcome: .cancelled) }
        let ids = [Array(event.customer)] + (configuration.identity == nil ? [] : event.also)
        return Verdict(outcome: .counts, net: net, buyer: ids.map { Digest(of: $0).low })
    }

    /// A rejection's own words may quote any value, so only a currency's code and a short word pass.
    private static func verdict(_ rejection: Rejection) -> Verdict {
        var reason = Rejection(rejection.reason, field: rejection.field).message
        if rejection.reason == .noOrder || rejection.unknownStatus?.wholeMatch(of: /[\w -]{1,24}/) != nil {
            reason = rejection.message
        } else if case .unknownCurrency(let code)? = rejection.cause, code.wholeMatch(of: /[A-Za-z]{3}/) != nil {
            reason = "money.rates has no rate for \(code)"
        }
        return Verdict(outcome: .rejected, reason: ShellText.escaped(reason))
    }
}

/// Stores nothing, so that memory does not grow with the orders.
private final class UnknownOwners: OrderOwners {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? { nil }
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {}
    func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String) {}
}
