// One path of `rfmd receive`, which turns an authentic webhook into records for an input's topic.
import Intake

package struct ReceiveRoute: Sendable {
    package struct Record: Sendable {
        package var value: [UInt8]
        package var headers: [(name: String, value: String)]
    }

    package enum Outcome: Sendable {
        /// At least one record, in the order in which they must be written.
        case records([Record])
        /// The request succeeds, and there is nothing to write.
        case ping
        case refused(Refusal)
    }

    package let path: String
    package let topic: String
    package let kind: Kind
    /// The route marks each record, and the intake reads only the clicks of a marked record.
    package let isLimitedToClicks: Bool
    private let keys: [[UInt8]]
    private let splitsArrays: Bool
    /// The headers that go into each record, with their names in the request and in Kafka.
    private let keptHeaders: [(request: String, record: String)]

    /// `source` is the input to which the route writes. A request may use any of the `secrets`.
    package init(path: String, kind: Kind, secrets: [Secret], source: SourceMapping, isLimitedToClicks: Bool = false) {
        (self.path, self.kind, self.isLimitedToClicks) = (path, kind, isLimitedToClicks)
        topic = source.topic
        keys = secrets.compactMap(kind.key)
        splitsArrays = !source.readsArrays
        let credentials = ["cookie", "proxy-authorization", "shopify-hmac-sha256"]
        let mapped = source.usedHeaders.subtracting(kind.usualHeaders.map { $0.lowercased() })
            .subtracting(Kind.allCases.map(\.signatureHeader) + credentials)
        // CloudEvents names a header `ce-type` in HTTP and `ce_type` in Kafka.
        keptHeaders = (kind.usualHeaders + mapped.sorted()).map {
            ($0.hasPrefix("ce_") ? "ce-\($0.dropFirst(3))" : $0.lowercased(), $0)
        }
    }

    /// Returns whether a tracker's library sends its batches to `requested` if it is given this route's address.
    package func takesBatches(at requested: String) -> Bool {
        let base = path.hasSuffix("/") ? String(path.dropLast()) : path
        return kind.acceptsWriteKeys
            && TrackerRequest.paths.contains { requested == base + $0 || requested == path && path.hasSuffix($0) }
    }

    /// Decides what becomes of a request. Header names must be lowercase, and `now` is in ms. The body is split only
    /// once it is known to be authentic. With `isThrottled`, a request is refused if it costs far more than its size.
    package func verify(headers: [String: String], body: [UInt8], now: Int64, isThrottled: Bool = false) -> Outcome {
        // WooCommerce tests a new webhook with an unsigned form.
        if kind == .woocommerce && body.count < 32 && body.starts(with: "webhook_id=".utf8) { return .ping }
        let values: [[UInt8]]
        do throws(Refusal) {
            let unpacked = try Self.unpacked(body, encoding: headers["content-encoding"], isThrottled: isThrottled)
            values = try authenticValues(headers: headers, sent: body, unpacked: unpacked, now: now)
            // Storing a record costs more than unpacking it, so compression must not multiply the records.
            if isThrottled && unpacked != nil && values.count * TrackerRequest.minCallBytes > body.count {
                return .refused(.throttled)
            }
        } catch { return .refused(error) }
        var kept = keptHeaders.compactMap { names in
            Kind.header(names.request, in: headers).map { (name: names.record, value: $0) }
        }
        if isLimitedToClicks { kept.append((SourceRecord.limitHeader, "clicks")) }
        return values.isEmpty ? .ping : .records(values.map { Record(value: $0, headers: kept) })
    }

    /// Returns whether a request proves, without being unpacked, that its sender has a secret that is not public.
    package func trustsSender(headers: [String: String], body: [UInt8], now: Int64) -> Bool {
        if isLimitedToClicks { return false }
        if kind.acceptsWriteKeys && TrackerRequest(headers: headers, body: []).hasKey(among: keys) { return true }
        return kind.refusal(headers: headers, body: body, keys: keys, now: now) == nil
    }

    private func authenticValues(headers: [String: String], sent: [UInt8], unpacked: [UInt8]?, now: Int64)
        throws(Refusal)
        -> [[UInt8]]
    {
        let body = unpacked ?? sent
        let tracker = kind.acceptsWriteKeys ? TrackerRequest(headers: headers, body: body) : nil
        if let tracker, tracker.hasKey(among: keys) {
            return try split(tracker.body, isFromLibrary: true, limit: TrackerRequest.maxCalls)
        }
        var refusal = kind.refusal(headers: headers, body: sent, keys: keys, now: now)
        // The signature may have been made before the body was compressed.
        if let unpacked, refusal == .forged {
            refusal = kind.refusal(headers: headers, body: unpacked, keys: keys, now: now)
        }
        if let refusal { throw refusal == .unsigned && tracker?.writeKeys.isEmpty == false ? .forged : refusal }
        // Unless the key is public, an array may be as long as an uncompressed request of this size could make it.
        let limit = max(TrackerRequest.maxCalls, isLimitedToClicks ? 0 : sent.count / TrackerRequest.minCallBytes)
        return try split(body, isFromLibrary: false, limit: limit)
    }

    /// Returns the text of each call in a library's batch, or of each object in an array, and otherwise the whole body.
    /// The mapping rejects a record as a whole, so an unusable call must not share its record with others.
    private func split(_ body: [UInt8], isFromLibrary: Bool, limit: Int) throws(Refusal) -> [[UInt8]] {
        guard isFromLibrary || splitsArrays else { return [body] }
        let root = JSONOutline(body[...])
        let batch = isFromLibrary ? root.member("batch") : nil
        let list = batch ?? (splitsArrays ? root : nil)
        guard let calls = list?.elements(atMost: limit + 1),
            batch != nil || calls.allSatisfy(\.isObject)
        else { return [body] }
        if calls.count > limit { throw .tooLarge }
        return calls.map { Array($0.bytes) }
    }
}
