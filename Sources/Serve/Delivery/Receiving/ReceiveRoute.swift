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
    private let keys: [[UInt8]]
    private let splitsArrays: Bool
    /// The headers that go into each record, with their names in the request and in Kafka.
    private let keptHeaders: [(request: String, record: String)]

    /// `source` is the input to which the route writes. A request may use any of the `secrets`.
    package init(path: String, kind: Kind, secrets: [Secret], source: SourceMapping) {
        self.path = path
        self.kind = kind
        topic = source.topic
        keys = secrets.compactMap(kind.key)
        splitsArrays = !source.readsArrays
        let mapped = source.usedHeaders.subtracting(kind.usualHeaders.map { $0.lowercased() })
            .subtracting(Kind.allCases.map(\.signatureHeader) + ["cookie", "proxy-authorization"])
        // CloudEvents names a header `ce-type` in HTTP and `ce_type` in Kafka.
        keptHeaders = (kind.usualHeaders + mapped.sorted()).map {
            ($0.hasPrefix("ce_") ? "ce-\($0.dropFirst(3))" : $0.lowercased(), $0)
        }
    }

    /// Decides what becomes of a request. Header names must be lowercase, and `now` is in ms. The body is parsed only
    /// once it is known to be authentic.
    package func verify(headers: [String: String], body: [UInt8], now: Int64) -> Outcome {
        // WooCommerce tests a new webhook with an unsigned form.
        if kind == .woocommerce && body.count < 32 && body.starts(with: "webhook_id=".utf8) { return .ping }
        if let refusal = kind.refusal(headers: headers, body: body, keys: keys, now: now) { return .refused(refusal) }
        let kept = keptHeaders.compactMap { names in headers[names.request].map { (name: names.record, value: $0) } }
        let values = batch(in: body) ?? [body]
        return values.isEmpty ? .ping : .records(values.map { Record(value: $0, headers: kept) })
    }

    /// Returns the source text of each element if the body is an array of objects that the mapping cannot read whole.
    private func batch(in body: [UInt8]) -> [[UInt8]]? {
        guard splitsArrays, body.first(where: { $0 > UInt8(ascii: " ") }) == UInt8(ascii: "[") else { return nil }
        return withExtendedLifetime(Document()) { document in
            body.withUnsafeBytes { bytes in
                guard let items = document.read(bytes)?.children, items.allSatisfy(\.isObject) else { return nil }
                return items.map { Array($0.bytes) }
            }
        }
    }
}
