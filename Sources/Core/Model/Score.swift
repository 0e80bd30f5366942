// The predictions and scores that describe a customer, and their encoding in an effect (an engine decision).

/// A churn model output or an RFM score. Each is an integer in its `unit`.
public enum Score: UInt8, CaseIterable, Sendable {
    case churnRisk, baseRisk, pAlive, expectedOrders, expectedSpend, horizon
    case recency, frequency, monetary, value

    public enum Unit: Sendable { case millionths, minorUnits, whole }

    /// The name in rules, events and API responses.
    public var name: String {
        switch self {
        case .churnRisk: "churn_risk"
        case .baseRisk: "base_risk"
        case .pAlive: "p_alive"
        case .expectedOrders: "expected_orders"
        case .expectedSpend: "expected_spend"
        case .horizon: "horizon"
        case .recency: "r_score"
        case .frequency: "f_score"
        case .monetary: "m_score"
        case .value: "value_score"
        }
    }

    public var unit: Unit {
        switch self {
        case .churnRisk, .baseRisk, .pAlive, .expectedOrders: .millionths
        case .expectedSpend: .minorUnits
        case .horizon, .recency, .frequency, .monetary, .value: .whole
        }
    }
}

/// A customer's scores, read directly from an encoded effect. Each takes 8 bytes, and -1 means that it is absent.
public struct EffectScores {
    fileprivate let bytes: UnsafeRawPointer

    public subscript(score: Score) -> Int64? {
        let value = Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: Int(score.rawValue) * 8, as: Int64.self))
        return value < 0 ? nil : value
    }
}

extension ByteBuffer {
    /// Adds scores to the effect that begins at `start`. That effect must be the last thing in the buffer.
    public func appendScores(toEffectAt start: Int, _ value: (Score) -> Int64?) {
        replace(at: start, with: bytes[start] | EffectKind.hasScoresFlag)
        for score in Score.allCases { append(value(score) ?? -1) }
    }
}

extension ByteReader {
    mutating func readScores() throws(CorruptDataError) -> EffectScores? {
        try readBytes(Score.allCases.count * 8).baseAddress.map { EffectScores(bytes: $0) }
    }
}
