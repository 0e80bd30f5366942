// The spending power, activity and loyalty indices. Each is a customer's percentile among the shop's customers.
import Engine
import Rules
import Worker

enum CustomerIndex: String, CaseIterable, Sendable {
    case spendingPower = "spending_power"
    case activity, loyalty

    /// Returns the value that the index ranks by: the average order value, the time of the latest event, or the number
    /// of days with an order. Returns nil if the customer has no such value.
    fileprivate func value(_ ordinal: Int, _ features: Features, _ reader: CustomerReader) -> Int64? {
        let hasOrder = features.ordersTotal > 0
        switch self {
        case .spendingPower: return hasOrder ? features.spendTotal / features.ordersTotal : nil
        case .activity: return hasOrder || reader.hasClicked(ordinal) ? reader.eventTimes(of: ordinal).latest : nil
        case .loyalty: return hasOrder ? reader.purchases(of: ordinal, features).days : nil
        }
    }
}

/// The sorted values of each index in a sample of the customers.
package struct IndexDistributions: Sendable {
    /// A sample of this size gives a percentile to within about one point.
    private static let sampleSize = 20_000

    private let values: [CustomerIndex: [Int64]]

    package init(_ shards: FollowedShards) {
        let step = AllShards(shards).customerCount / IndexDistributions.sampleSize + 1
        let (parts, _) = shards.map { shard in
            let reader = CustomerReader(shard.engine)
            var part: [CustomerIndex: [Int64]] = [:]
            for ordinal in stride(from: 0, to: reader.customerCount, by: step) {
                let features = reader.features(ordinal)
                for index in CustomerIndex.allCases {
                    if let value = index.value(ordinal, features, reader) { part[index, default: []].append(value) }
                }
            }
            return part
        }
        values = parts.reduce(into: [:]) { $0.merge($1, uniquingKeysWith: +) }.mapValues { $0.sorted() }
    }

    /// Returns the percentage of the other customers whose value is lower. Returns nil if the customer has no value, or
    /// if there is nobody to compare them with.
    func percentile(_ index: CustomerIndex, of ordinal: Int, _ reader: CustomerReader) -> Int64? {
        guard let sorted = values[index], sorted.count > 1,
            let value = index.value(ordinal, reader.features(ordinal), reader)
        else { return nil }
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            if sorted[middle] < value { low = middle + 1 } else { high = middle }
        }
        return Int64(min(100, 100 * low / (sorted.count - 1)))
    }
}
