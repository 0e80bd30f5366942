// Sample orders for churn model tests. They come from public data sets, or from a shop that is generated from a seed
// and whose customers drop out over time.
import Foundation
import Model

package struct SampleOrder: Sendable {
    package var customer: String
    /// The number of days since 1970. The order is placed at noon UTC.
    package var day: Int64
    package var cents: Int64

    package init(_ customer: String, day: Int64, cents: Int64 = 2_000) {
        (self.customer, self.day, self.cents) = (customer, day, cents)
    }

    package var time: Int64 { day * CivilTime.millisecondsPerDay + CivilTime.millisecondsPerDay / 2 }

    /// 2024-01-01, the first day of a generated shop.
    package static let start = CivilTime.day(year: 2024, month: 1, day: 1)

    /// Returns a generated shop's orders for the days `start` to `start + days`, oldest first. The first customer
    /// orders on `start`.
    package static func shop(customers: Int, days: Int64) -> [SampleOrder] {
        var random = RandomSource(seed: 1)
        var orders: [SampleOrder] = []
        for customer in 0..<customers {
            let (gap, loyalty) = (random.int64(5...90), random.int(2...12))
            var day = customer == 0 ? 0 : random.int64(0...days)
            repeat {
                orders.append(SampleOrder("c\(customer)", day: start + day, cents: random.int64(500...20_000)))
                day += random.int64(0...2 * gap)
            } while day <= days && !random.one(in: loyalty)
        }
        return orders.sorted { $0.day < $1.day }
    }

    package static let dataFolder = ProcessInfo.processInfo.environment["RFMD_TEST_DATA"]

    /// Returns the orders in a public CDNOW data set, oldest first. `name` is either `master` or `sample`.
    package static func cdnow(_ name: String) throws -> [SampleOrder] {
        let file = try Command.run("xz", ["-dc", "\(dataFolder ?? ".")/cdnow/CDNOW_\(name).txt.xz"])
        guard file.status == 0 else { throw Command.Failure(description: file.errorText) }
        let orders = file.output.split(separator: 0x0A).compactMap { line -> SampleOrder? in
            let cells = line.split { $0 <= 0x20 }.map { String(decoding: $0, as: UTF8.self) }
            guard cells.count >= 4, let date = Int64(cells[cells.count - 3]),
                let amount = Double(cells[cells.count - 1])
            else { return nil }
            let day = CivilTime.day(year: date / 10_000, month: date / 100 % 100, day: date % 100)
            return SampleOrder(cells[0], day: day, cents: Int64((amount * 100).rounded()))
        }
        return orders.sorted { $0.day < $1.day }
    }

    /// Returns the orders in ESSEC's public data set of mostly yearly buyers, oldest first.
    package static func essec() throws -> [SampleOrder] {
        let file = try Command.run("xz", ["-dc", "\(dataFolder ?? ".")/science/essec.csv.xz"])
        guard file.status == 0 else { throw Command.Failure(description: file.errorText) }
        let orders = file.output.split { $0 < 0x20 }.compactMap { line -> SampleOrder? in
            let cells = line.split(separator: UInt8(ascii: ",")).map { String(decoding: $0, as: UTF8.self) }
            guard let time = CivilTime.parse("\(cells[1].prefix(10))T00:00:00Z"), let amount = Double(cells[2]) else {
                return nil
            }
            return SampleOrder(
                cells[0], day: time / CivilTime.millisecondsPerDay, cents: Int64((amount * 100).rounded()))
        }
        return orders.sorted { $0.day < $1.day }
    }
}

extension [SampleOrder] {
    /// The orders as native events, one per line.
    package var ndjson: String {
        enumerated().map { index, order in
            #"{"type":"purchase","event_id":"e\#(index)","customer_id":"\#(order.customer)","amount":\#(order.cents)e-2,"occurred_at":"\#(CivilTime.text(order.time))"}"#
        }.joined(separator: "\n") + "\n"
    }
}
