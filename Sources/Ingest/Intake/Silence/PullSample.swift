// What a pull must know about its source's orders even without its own file: a few ids with their times, and the question
// that has stopped it. The intake stores it beside the pull's mark, so it is in every backup and on every machine.
import Codec
import Model

package struct PullSample: Equatable, Sendable {
    package struct Order: Equatable, Sendable {
        package var id: String
        package var placedAt: Int64?

        package init(id: String, placedAt: Int64?) { (self.id, self.placedAt) = (id, placedAt) }
    }

    /// The digests of the source's address or query, and of the mapping's rule for order ids.
    package var source: String
    package var idRule: String
    /// The zone in which a query's times were read.
    package var zone: String
    package var orders: [Order]
    /// The open question as `PullQuestion` spells it, or an empty string, and the orders that have raised it.
    package var question = ""
    package var suspects: [Order] = []

    package init(source: String = "", idRule: String = "", zone: String = "", orders: [Order] = []) {
        (self.source, self.idRule, self.zone, self.orders) = (source, idRule, zone, orders)
    }

    // MARK: Encoding (docs/development/formats/intake.md)

    var text: String {
        func list(_ orders: [Order]) -> String {
            orders.map { "[\($0.id.quotedJSON),\($0.placedAt?.description ?? "null")]" }.joined(separator: ",")
        }
        return """
            {"source":\(source.quotedJSON),"id_rule":\(idRule.quotedJSON),"zone":\(zone.quotedJSON),\
            "orders":[\(list(orders))],"question":\(question.quotedJSON),"suspects":[\(list(suspects))]}
            """
    }

    /// A damaged text gives an empty sample.
    init(text: String) {
        self.init()
        Document.reading(Array(text.utf8)) { root in
            func list(_ name: StaticString) -> [Order] {
                root.elements(name).map { Array($0.children) }.filter { $0.count == 2 }.map {
                    Order(
                        id: $0[0].asText,
                        placedAt: Int64($0[1].asText).map { min(max($0, -Limits.latestTime), Limits.latestTime) })
                }
            }
            (source, idRule, zone) = (
                root.string("source") ?? "", root.string("id_rule") ?? "", root.string("zone") ?? ""
            )
            (orders, question, suspects) = (list("orders"), root.string("question") ?? "", list("suspects"))
        }
    }
}
