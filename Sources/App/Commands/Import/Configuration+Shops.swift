// Tells the inputs of shops from those of trackers, so that imported orders are attributed to the right shop and no
// order is supplied twice.
import Config
import Import
import Intake
import Settings

extension InputSettings {
    fileprivate var formatName: String { intake?.formatName ?? format.rawValue }

    /// For a tracker's format, the names of its events about orders.
    fileprivate var trackedOrders: (purchases: [String], refunds: [String])? {
        switch formatName {
        case "segment", "rudderstack": (["order completed", "completed order"], ["order refunded", "order cancelled"])
        case "sensors": (["PayOrder", "支付订单"], ["RefundOrder", "退款成功"])
        default: nil
        }
    }

    /// Whether the format is one for any kind of event, and nothing marks the input as a shop's.
    fileprivate var isGeneral: Bool {
        ["native", "cloudevents"].contains(formatName) && intake?.inlineMapping.shop == nil
    }
}

extension Configuration {
    /// The value of --shop for orders that belong to no configured shop.
    static let noShop = "none"

    private func source(of input: InputSettings) -> SourceMapping? { sources.first { $0.topic == input.topic.value } }

    /// The inputs that can supply orders, other than trackers.
    private var orderInputs: [InputSettings] {
        settings.inputs.filter { input in
            let events = source(of: input)?.events
            return input.trackedOrders == nil && events?.contains { $0.kind == .order || $0.kind == .purchase } != false
        }
    }

    /// The shops that an export may come from, with their sources.
    private var exportingShops: [String: [SourceMapping]] {
        let ranks = [orderInputs.filter { !$0.isGeneral }, orderInputs, settings.inputs]
        let names = ranks.first { !$0.isEmpty }?.compactMap { source(of: $0)?.shop } ?? []
        return Dictionary(grouping: inputSources.filter { names.contains($0.shop) }, by: \.shop)
    }

    /// Returns the sources of the shop that --shop names, or else of the only shop.
    func sources(ofShop name: String?) -> [SourceMapping] {
        if let name { return inputSources.filter { $0.shop == name } }
        return exportingShops.count == 1 ? exportingShops.flatMap(\.value) : []
    }

    /// Returns the shops among which --shop must choose, or none if the choice is clear or makes no difference.
    func shopsThatMustBeNamed(forOrders hasOrders: Bool) -> [String] {
        let shops = exportingShops
        let matters = shops.values.contains { sources in
            ShopPrefixes(sources) != ShopPrefixes()
                || hasOrders && shops.count > 1
                    && sources.contains { $0.tracksOwners || $0.movesOrders && !orderInputs.allSatisfy(\.isGeneral) }
        }
        return matters ? shops.keys.sorted() : []
    }

    /// A warning for each tracker that supplies orders although a shop's input does too.
    var doubleOrderAdvice: [Located<String>] {
        guard let shop = orderInputs.first(where: { !$0.isGeneral }) else { return [] }
        return settings.inputs.enumerated().compactMap { index, input in
            guard let usual = input.trackedOrders else { return nil }
            func ownNames(_ kind: String) -> [String] {
                input.intake?.inlineMapping.kinds[kind]?.compactMap(\.value) ?? input.kinds[kind]?.map(\.value) ?? []
            }
            let purchases = ownNames("purchase") + usual.purchases
            let refunds = ownNames("refund") + usual.refunds
            let rule = Array(purchases[0].utf8).withUnsafeBytes { name in
                source(of: input)?.events.first { event in
                    event.when.joined().contains { !$0.isNegated && $0.patterns.contains { $0.matches(name) } }
                        && [.purchase, .order, .click, .skip].contains(event.kind)
                }
            }
            if rule?.kind == .click || rule?.kind == .skip { return nil }
            func when(_ names: [String]) -> String { "when: { /event: [\(names.joined(separator: ", "))] }" }
            return Located(
                "'\(input.topic.value)' and '\(shop.topic.value)' both supply orders, so a purchase counts twice unless both "
                    + "give it the same order id. To take orders only from the shop, and still link cookies, add to this input:\n"
                    + "    events: [{ type: click, \(when(purchases)) }, { type: skip, \(when(refunds)) }]",
                location: input.topic.location, key: "inputs[\(index)].events")
        }
    }
}
