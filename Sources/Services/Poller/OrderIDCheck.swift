// Refuses a mapping that gives known orders other ids, under which they would count twice. A refusal changes nothing, so
// the pull continues as soon as the edit is taken back.
import Codec
import Intake
import Model
import Pull
import SQLite

extension PulledOrderStore {
    /// After a recount any ids are right, because the intake maps all earlier records again.
    func checkIDs(of mapping: SourceMapping, _ mark: PullMark) throws(PullFailure) {
        let rule = Database.Value.number(mapping.orderIDDigest)
        let differsFromSample = !mark.sample.orders.isEmpty && mark.sample.idRule != String(mapping.orderIDDigest)
        let differsFromFile =
            try onDisk(database.number("SELECT id_rule <> ? FROM progress, orders LIMIT 1", rule)) == 1
        // A recount has reset the mark.
        if mark != PullMark() && (differsFromSample || differsFromFile) {
            throw PullFailure(
                "the input's prefix or its field order_id has changed, so the orders would count twice",
                remedy: "take that change back, or see the limits in docs/orders/pull.md")
        }
        try onDisk(database.run("UPDATE progress SET id_rule = ?", rule))
    }
}

extension SourceMapping {
    var orderIDDigest: Int64 { Int64(bitPattern: Digest(of: Array(orderIDRule.utf8)).low) }

    /// Describes how an order gets its id. The file stores a digest of this text, so its form must not change.
    private var orderIDRule: String {
        let sources = events.filter { $0.kind == .order || $0.kind == .purchase }.flatMap { $0.fields[.orderID] ?? [] }
        let rules = sources.map { source in
            switch source {
            case .at(let paths, let options):
                "\(options.prefix) \(paths.map(\.text).joined()) \(options.isLowercased) \(options.idSeparator ?? 0)"
            case .join(let paths): paths.map(\.text).joined()
            default: ""
            }
        }
        return Set(rules).sorted().joined(separator: "\n")
    }
}
