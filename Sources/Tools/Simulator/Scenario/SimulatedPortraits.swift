// Adds portraits (customer attributes and preferences) and tags to a simulated run. It declares them in the rules, and
// adds portrait fields to the input records that the workers read directly.
import Codec
import Model
import Rules

final class SimulatedPortraits {
    /// A separate generator, so that portraits do not change a seed's timing or faults.
    private let random: SeededRandom

    init(seed: UInt64) { random = SeededRandom(seed, 429) }

    /// Returns true for one seed in three. The random stream number was chosen so that the regression seeds run without
    /// portraits (Tests/SimulatorTests/SeedTests.swift).
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 428).one(in: 3) }

    /// Adds the declarations to a rule set. Rule set 1 reorders the declarations of rule set 0, changes one attribute's
    /// type and removes some declarations. Rule set 2 has none.
    static func add(to version: inout Version, number: Int, _ options: Options) {
        if number == 2 { return }
        var schema = PortraitSchema(
            attributes: [
                .init("region", .text), .init("born", .date), .init("points", .number), .init("marketing", .consent),
                .init("name", .contact), .init("email", .contact),
            ], dimensions: ["category", "channel"], actions: ["view", "cart"])
        var tags = [
            TagSource(name: "east", rule: "customer.region == \"east\" && customer.marketing"),
            TagSource(
                name: "left_cart",
                rule: "since(\"cart\") > \(options.isEventClock ? "3d" : "1s") && clicks(7d, \"cart\") > 0"),
            TagSource(name: "likes_tea", rule: "top(category, 30d) == \"tea\" || orders(30d, hour >= 23) > 1"),
            TagSource(name: "adult", rule: "years(customer.born) >= 18"),
            TagSource(name: "birthday", rule: "anniversary(customer.born, 0d, 9d) && !ordered_since(\"cart\")"),
        ]
        if options.hasRestores { tags[3] = TagSource(name: "west", rule: "customer.region == \"west\"") }
        if number == 1 {
            schema.attributes[2].type = .text
            (schema.attributes, schema.dimensions) = (schema.attributes.reversed(), ["store", "category"])
            (schema.actions, tags) = (schema.actions.reversed(), tags.dropFirst().reversed())
        }
        (version.schema, version.tags) = (schema, tags)
        version.mappings = version.mappings.map { $0.readingNativePortraits(schema) }
    }

    /// Adds random portrait fields to a record in rfmd's own format, and turns some clicks into profile events.
    func decorate(_ record: String) -> String {
        guard record.hasSuffix("\"}") else { return record }
        // Most wall-clock runs cross midnight into 2 March 2026, when a customer with the first `born` value turns 18.
        let attributes: [(name: String, values: [String])] = [
            ("region", ["\"east\"", "\"east\"", "\"west\"", "null"]),
            ("born", ["\"2008-03-02\"", "\"1990-01-01\"", "\"soon\""]),
            ("points", ["1.5", "\"many\""]),
            ("marketing", ["true", "true", "true", "false", "false", "null", "\"pending\"", "\"confirmed\""]),
            ("name", ["\"A\"", "\"B\""]), ("email", ["\"a@x.org\"", "\"A@x.org\"", "\"b@x.org\"", "null"]),
        ]
        let members = attributes.filter { _ in random.one(in: 3) }.map { "\"\($0.name)\":\(random.pick($0.values))" }
        let categories = (0..<random.int(0...3)).map { _ in random.pick(["\"tea\"", "\"mug\"", "\"lamp\""]) }
        let click = "{\"type\":\"click\""
        let start =
            record.hasPrefix(click) && random.one(in: 3)
            ? "{\"type\":\"profile\"" + record.dropFirst(click.count) : record
        // These records do not pass through the intake, which would write this mark.
        let end = random.one(in: 6) ? random.pick([AnonymousCall.own, .alias]).ending : "}"
        return start.dropLast() + ",\"attributes\":{\(members.joined(separator: ","))},"
            + "\"category\":[\(categories.joined(separator: ","))],\"channel\":\"web\","
            + "\"action\":\"\(random.pick(["view", "cart", "share"]))\"" + end
    }
}
