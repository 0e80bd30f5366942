// Warns of inputs that probably report a shop's sales again, in records that may not prove it (docs/orders/sources.md).
import Config
import Intake
import Settings

extension Configuration {
    var overlapAdvice: [Advice] {
        let sellers = settings.inputs.enumerated().filter { suppliesSales($0.element) }
        return sellers.compactMap { index, input in
            let others = sellers.map(\.element).filter { $0.saleRole < input.saleRole && !$0.isGeneral }
            guard let shop = others.min(by: { $0.saleRole < $1.saleRole }), input.overlap != .separate else {
                return nil
            }
            let both = "'\(input.topic.value)' and '\(shop.topic.value)'"
            func advice(_ key: String, _ text: String, settings: [(key: String, value: String)] = []) -> Advice {
                Advice(
                    text: "\(text) (docs/orders/sources.md)", location: input.topic.location, key: key,
                    settings: settings, input: input)
            }
            if input.overlap != nil || shop.intake?.format?.traits?.provenProviders.contains(input.formatName) == true {
                if settings.identity != nil { return nil }
                return advice(
                    "identity", "\(both) have different ids for a buyer, who becomes two customers: add identity: {}")
            }
            let remedy =
                input.saleRole == .tracker
                ? "If the shop has every purchase, set overlap: all on this input, and otherwise overlap: likely"
                : "To match sales by buyer, amount and time too, set overlap: likely on this input. If they are different sales, set overlap: none"
            let exception =
                input.intake == nil
                ? "both give it the same order id and customer id" : "one record names the other's order"
            return advice(
                "inputs[\(index)].overlap",
                "\(both) both supply orders, so a sale counts twice unless \(exception). \(remedy)",
                settings: [("overlap", input.saleRole == .tracker ? "all" : "likely")])
        }
    }

    /// Returns a paragraph if no payment in a sample names an order, although there is a shop.
    package func overlapAdvice(for topic: String, payments: (count: Int, withOrder: Int)) -> String {
        guard payments.count > 0, payments.withOrder == 0,
            settings.inputs.contains(where: { $0.topic.value == topic && $0.overlap == nil }),
            settings.inputs.contains(where: { $0.saleRole == .shop && !$0.isGeneral })
        else { return "" }
        let text =
            "None of these payments names an order. If they pay for the shop's orders, they count twice unless each order "
            + "names its payment. To match them by buyer, amount and time too, add this line to the input:"
        return MappingAdvice.advice(text, "overlap: likely")
    }

    /// Returns false for an input without orders, and for a tracker whose purchases are skipped or read as clicks.
    private func suppliesSales(_ input: InputSettings) -> Bool {
        let routes = settings.receive.routes.filter { $0.topic.value == input.topic.value }
        if !routes.isEmpty && routes.allSatisfy({ $0.only == .clicks }) { return false }
        guard let events = sources.first(where: { $0.topic == input.topic.value })?.events else { return true }
        let own = input.intake?.inlineMapping.kinds["purchase"]?.compactMap(\.value).first
        let usual = input.intake?.format?.events.first { $0.kind == "purchase" }?.when.joined().first?.values.first
        guard input.formatRole == .tracker, let purchase = own ?? usual?.value else {
            return events.contains { $0.kind == .order || $0.kind == .purchase }
        }
        let rule = Array(purchase.utf8).withUnsafeBytes { name in
            events.first { event in
                event.when.joined().contains { !$0.isNegated && $0.patterns.contains { $0.matches(name) } }
                    && [.purchase, .order, .click, .skip].contains(event.kind)
            }
        }
        return rule?.kind != .click && rule?.kind != .skip
    }
}
