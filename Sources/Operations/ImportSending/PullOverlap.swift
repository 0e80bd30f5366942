// Refuses an import of orders that rfmd fetches itself. A pulled history is backfill, so an import would not adopt its
// ids as it does those of live orders. An older export could also undo refunds, which no reread would notice.
import Config
import Intake
import Model
import Offline
import Topics
import Worker

enum PullOverlap {
    /// Returns why the files must not be sent, or nil if they may.
    /// `latest` is the date of the files' latest order. Without `shop`, they may come from any of the pulled shops.
    static func objection(
        ordersUntil latest: Int64?, shop: String?, _ configuration: Configuration, _ client: any Brokers
    )
        throws(TextFailure) -> String?
    {
        let topics = configuration.pulls.map(\.mapping).filter { shop == nil || $0.shop == shop }.map(\.topic)
        guard let latest, !topics.isEmpty else { return nil }
        let intake = IntakeTopic(name: configuration.outputs.intake, client: client)
        let marks = try client.ask(intake.sourceWatch(configuration)).pullMarks
        for topic in topics {
            guard let advice = advice(onOrdersUntil: latest, marks[topic]) else { continue }
            return "rfmd fetches the orders of '\(topic)' itself, so these could count twice. "
                + "\(advice). If these are other sales, such as a till's, add --shop \(Configuration.noShop)"
        }
        return nil
    }

    /// Returns nil if the orders are older than all that the pull has read.
    static func advice(onOrdersUntil latest: Int64, _ mark: PullMark?) -> String? {
        guard let mark, mark.hasHistory else { return "Wait until it has fetched the history" }
        guard let oldest = mark.oldest, latest >= oldest else { return nil }
        return "Import only orders from before \(CivilTime.text(oldest))"
    }
}
