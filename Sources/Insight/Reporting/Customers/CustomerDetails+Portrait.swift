// Adds the portrait (attributes, tags and preferences) to a customer's details: what the customer buys and clicks, when
// they order, their percentiles among all customers, and each tag's rule.
import Engine
import Model
import Rules

extension CustomerDetails {
    private static let maxFavourites = 10
    /// The number of favourite values shown in terminal output.
    private static let maxFavouritesInText = 3
    private static let clickWindows: [Int64] = [7, 30, 90]

    var portrait: Portrait { reader.portrait(of: ordinal) }

    /// Returns the values of a dimension, such as the product category, that appear in the most orders. Ties are broken
    /// the same way as by `top` in a rule.
    private func favourites(_ dimension: Int) -> [(value: String, orders: Int)] {
        let portrait = portrait
        var totals: [UInt32: (orders: Int, latest: Int64)] = [:]
        for order in portrait.orders {
            for item in portrait.values(of: order, dimension: dimension) {
                let total = totals[item.code] ?? (0, .min)
                totals[item.code] = (total.orders + 1, max(total.latest, order.time))
            }
        }
        let ranked = totals.sorted { one, other in
            if one.value != other.value { return one.value > other.value }
            return portrait.text(withCode: one.key).lexicographicallyPrecedes(portrait.text(withCode: other.key))
        }
        return ranked.prefix(CustomerDetails.maxFavourites).map {
            (String(decoding: portrait.text(withCode: $0.key), as: UTF8.self), $0.value.orders)
        }
    }

    /// Returns the number of orders by hour of day and by day of week, starting with Monday.
    private func orderTimes(includingUntimed: Bool = true) -> (hours: [Int64], weekdays: [Int64]) {
        let portrait = portrait
        var (hours, weekdays) = ([Int64](repeating: 0, count: 24), [Int64](repeating: 0, count: 7))
        for order in portrait.orders where includingUntimed || !order.isUntimed(in: rules) {
            hours[portrait.hour(of: order)] += 1
            weekdays[portrait.weekday(of: order) - 1] += 1
        }
        return (hours, weekdays)
    }

    /// The hour of the day with the most orders, among those that have a time of day.
    private var busiestHour: (hour: Int, orders: Int64)? {
        let hours = orderTimes(includingUntimed: false).hours
        guard let most = hours.max(), most > 0 else { return nil }
        return hours.firstIndex(of: most).map { ($0, most) }
    }

    // MARK: JSON

    func writePortrait(_ features: Features, to json: JSONWriter) {
        fields.write(fields.members, of: portrait, to: json)
        guard rules.declaresPortraits, !rules.hasLadder(named: "portrait") else { return }
        json.object("portrait") {
            json.object("favourites") {
                for (dimension, name) in rules.schema.dimensions.enumerated() {
                    json.objects(name, favourites(dimension)) { value, orders in
                        json.string("value", value)
                        json.number("orders", Int64(orders))
                    }
                }
            }
            json.object("actions") {
                for (action, name) in rules.schema.actions.enumerated() {
                    json.object(name) {
                        for days in CustomerDetails.clickWindows {
                            json.number("clicks_\(days)d", portrait.clicks(ofAction: action, days: days))
                        }
                        json.timestamp("last", portrait.latestClick(ofAction: action))
                    }
                }
            }
            let times = orderTimes()
            json.array("hours") { for count in times.hours { json.number(nil, count) } }
            json.array("weekdays") { for count in times.weekdays { json.number(nil, count) } }
            if let busiestHour {
                json.object("busiest_hour") {
                    json.number("hour", Int64(busiestHour.hour))
                    json.number("orders", busiestHour.orders)
                }
            }
            json.object("indices") {
                for index in CustomerIndex.allCases {
                    json.number(index.rawValue, distributions?.percentile(index, of: ordinal, reader))
                }
            }
            json.objects("tag_rules", rules.tags.enumerated()) { index, tag in
                json.string("tag", tag.source.name)
                json.bool("active", portrait.tags >> index & 1 == 1)
                write(tag.source.rule, tag.compiled, features, to: json)
            }
        }
    }

    /// Writes the dimension values of an order. `order` is nil if it was refunded in full.
    func writeValues(of order: Portrait.Order?, to json: JSONWriter) {
        json.object("values") {
            guard let order else { return }
            let portrait = portrait
            for (dimension, name) in rules.schema.dimensions.enumerated() {
                json.array(name) {
                    for item in portrait.values(of: order, dimension: dimension) {
                        json.string(nil, String(decoding: portrait.text(withCode: item.code), as: UTF8.self))
                    }
                }
            }
        }
    }

    // MARK: Text

    func portraitLines() -> [String] {
        guard rules.declaresPortraits else { return [] }
        var lines = fields.knownAttributes(portrait).map { "\($0.name): \($0.value)" }
        for (dimension, name) in rules.schema.dimensions.enumerated() {
            let values = favourites(dimension).prefix(CustomerDetails.maxFavouritesInText)
                .map { "\($0.value) (\($0.orders.counted("order")))" }
            if !values.isEmpty { lines.append("\(name): \(values.joined(separator: ", "))") }
        }
        for (action, name) in rules.schema.actions.enumerated() {
            guard let latest = portrait.latestClick(ofAction: action) else { continue }
            let clicks = portrait.clicks(ofAction: action, days: 90).counted("click")
            lines.append("\(name): \(clicks) in 90 days, the latest on \(day(latest))")
        }
        if let busiest = busiestHour, busiest.orders > 1 {
            lines.append("orders most often between \(busiest.hour):00 and \(busiest.hour + 1):00")
        }
        let indices = CustomerIndex.allCases.compactMap { index in
            distributions?.percentile(index, of: ordinal, reader).map { "\(index.rawValue) \($0)" }
        }
        if !indices.isEmpty { lines.append("percentiles: " + indices.joined(separator: ", ")) }
        return lines.isEmpty ? [] : ["", "portrait"] + lines.map { "  " + $0 }
    }
}
