// Gives each of the demo's shoppers a region, an age and a favourite category, so that the customers differ in their
// attributes and preferences.

struct ShopperTastes: Sendable {
    private var random: ShopperRandom
    private let favourite: Int
    private let couponPercent: Int64
    let channel: String
    /// The hour around which the shopper usually buys.
    private let hour: Int64
    /// The `attributes` member, which the shopper's first record carries.
    private var attributes: String?

    /// The provinces, each repeated according to its weight.
    private static let regions = [
        ("广东", 12), ("江苏", 9), ("浙江", 9), ("上海", 8), ("北京", 7), ("山东", 6), ("四川", 5), ("福建", 4), ("湖北", 4), ("河南", 4),
        ("湖南", 3), ("安徽", 3), ("河北", 3), ("重庆", 2), ("陕西", 2), ("辽宁", 2), ("天津", 2), ("江西", 2), ("云南", 1), ("广西", 1),
        ("黑龙江", 1), ("山西", 1), ("贵州", 1), ("海南", 1),
    ].flatMap { repeatElement($0.0, count: $0.1) }
    private static let categories: [(name: String, products: [String])] = [
        ("kitchen", ["teapot", "mug", "wok"]), ("home", ["lamp", "cushion", "vase"]),
        ("clothing", ["scarf", "sneakers", "raincoat"]), ("electronics", ["headphones", "charger"]),
        ("books", ["novel", "cookbook"]), ("outdoors", ["backpack", "flask"]),
    ]

    /// `number` identifies the shopper. Big spenders lean towards electronics.
    init(number: Int, firstName: String, usualAmount: Int64, joined: String) {
        random = ShopperRandom(seed: UInt64(number))
        favourite =
            random.chance(percent: usualAmount > 300 ? 50 : 0) ? 3 : random.one(of: [0, 0, 0, 1, 1, 2, 2, 3, 4, 5])
        couponPercent = random.one(of: [0, 5, 10, 10, 80])
        channel = random.one(of: ["app", "app", "web", "store"])
        hour = random.one(of: [10, 12, 12, 15, 20, 21, 21, 21])
        let born =
            "\(random.number(1955...1980) + random.number(0...24))-\(random.number(1...12))-\(random.number(1...28))"
        let members = [
            ("region", random.one(of: ShopperTastes.regions)), ("born", born), ("joined", joined),
            ("customer_type", random.chance(percent: 12) ? "business" : "private"),
            ("marketing", random.chance(percent: 92) ? "yes" : "no"),
            ("name", firstName.prefix(1).uppercased() + firstName.dropFirst()),
            ("email", "shopper\(number)@example.com"),
        ]
        attributes = ",\"attributes\":{\(members.map { "\"\($0)\":\"\($1)\"" }.joined(separator: ","))}"
    }

    /// Returns the JSON member `attributes` on the first call, and an empty string after that.
    mutating func takeAttributes() -> String { attributes.take() ?? "" }

    /// Returns the JSON members that describe a new order: its categories, products, channel and any coupon.
    mutating func basket() -> String {
        let lines = (0..<random.number(1...3)).map { _ in
            let category =
                random.chance(percent: 65)
                ? ShopperTastes.categories[favourite] : random.one(of: ShopperTastes.categories)
            return (category: "\"\(category.name)\"", product: "\"\(random.one(of: category.products))\"")
        }
        return ",\"category\":[\(lines.map(\.category).joined(separator: ","))]"
            + ",\"product\":[\(lines.map(\.product).joined(separator: ","))],\"channel\":\"\(channel)\""
            + (random.chance(percent: couponPercent) ? ",\"coupon\":\"SAVE10\"" : "")
    }

    /// Returns the time of day of a purchase, in ms. `uniform` is a uniformly distributed time of day. Most purchases
    /// are moved into the four hours around the shopper's usual hour.
    mutating func timeOfDay(from uniform: Int64) -> Int64 {
        random.chance(percent: 85) ? (hour - 2) * 3_600_000 + uniform / 6 : uniform
    }
}
