// Reduces a fetched order that has an erased address, but a customer id that was not erased. It may be the order of somebody
// who shared that address, or of the erased person. Without its buyer, it changes only an order that still has an owner.
import Codec
import Model

extension RecordMapper {
    /// Marks a reduced order, because a SQL row that merely has no buyer stops counting.
    private static let withheldMember = "rfm_buyer_withheld"

    var isBuyerWithheld: Bool {
        (try? RecordPath("/\(Self.withheldMember)")).map { fields.isFlagSet(at: $0) } == true
    }

    /// Returns the record that was just read, with only the members that identify the order and decide how it counts.
    /// Returns nil if one of these repeats an address, as the reason for a refund may.
    package func withholdingBuyer(of value: [UInt8]) -> [UInt8]? {
        guard let rule = matchingRule else { return nil }
        let buyer: [RecordPath] = (rule.sources(.customerID) + rule.also).flatMap(\.allPaths)
        let needed: [RecordPath] = usedPaths.essential + rule.orderNumbers.flatMap(\.allPaths)
        let json = ByteBuffer()
        json.append(text: "{\"\(Self.withheldMember)\":true")
        _ = Document.reading(value) { (order: Node) -> Void in
            for member in order.children where !member.isNull && member.begins(needed) && !member.begins(buyer) {
                json.append(text: ",")
                json.appendJSON(member.key)
                json.append(text: ":")
                if member.isString { json.appendJSON(member.bytes) } else { json.append(contentsOf: member.bytes) }
            }
        }
        json.append(text: "}")
        let lowercased: [UInt8] = json.array.map(\.lowercased)
        let repeatsAddress = fields.customerIDs(rule.also, rule).contains { lowercased.firstRange(of: $0) != nil }
        return repeatsAddress ? nil : json.array
    }
}

extension Node {
    /// Returns true if one of the paths begins with this member.
    fileprivate func begins(_ paths: [RecordPath]) -> Bool {
        paths.contains { $0.firstName?.matchesLoosely(key) == true }
    }
}
