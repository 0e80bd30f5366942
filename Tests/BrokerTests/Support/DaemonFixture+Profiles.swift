// Reads the profiles topic as a consumer that keeps a table would.
import Foundation
import TestSupport
import Worker

extension DaemonFixture {
    /// Waits until the table has these rows. Each is a customer id and the values of `fields`, separated by spaces.
    func awaitProfiles(_ expected: Set<String>, _ fields: [String] = ["orders_total"], partitions: Int32 = 2) throws {
        var wrong: Set<String> = []
        try wait(for: "the profiles", context: "\(wrong.sorted())") {
            var table: [[UInt8]?: [UInt8]] = [:]
            for record in try read(outputs.profiles, partitions: partitions) { table[record.key] = record.value }
            let rows = try table.values.map { value in
                let profile = try JSONSerialization.jsonObject(with: Data(value)) as? [String: Any]
                return (["customer_id"] + fields).map { "\(profile?[$0] ?? "-")" }.joined(separator: " ")
            }
            wrong = expected.symmetricDifference(rows)
            return wrong.isEmpty
        }
    }
}
