// What a configuration means for the intake, and for shards that read what it makes.
import Codec
import Intake
import Rules
import Settings
import Worker

extension Configuration {
    /// What shards read: inputs that need no intake, and what that makes of the others.
    static func mappings(_ settings: Settings, _ sources: [SourceMapping]) -> [Mapping] {
        let direct = settings.inputs.filter { $0.intake == nil }.map(mapping)
        return sources.isEmpty ? direct : direct + [.native(topic: eventsTopic(settings))]
    }

    /// Orders and refunds may come in topics of their own: those of one shop know one another's customers.
    static func connectShops(_ sources: [SourceMapping], _ settings: Settings, _ problems: Problems) -> [SourceMapping]
    {
        let asking = Set(sources.filter(\.asksForOwners).map(\.shop))
        let finding = Set(sources.filter(\.findsCustomersByOrder).map(\.shop))
        var unnamed: Set<String> = []
        // Of several that only keep an order's first customer each is a shop of its own: they may count from the same numbers.
        var alone: Set<String> = []
        for (index, input) in settings.inputs.enumerated() {
            guard let intake = input.intake, (intake.own.shop ?? intake.format?.shop) == nil,
                let shop = sources.first(where: { $0.topic == input.topic.value })?.shop, asking.contains(shop)
            else { continue }
            if !finding.contains(shop) {
                if settings.inputs.count(where: { other in
                    sources.contains { $0.topic == other.topic.value && $0.shop == shop }
                }) > 1 {
                    alone.insert(input.topic.value)
                }
                continue
            }
            if unnamed.insert(shop).inserted { continue }
            problems.add(
                input.topic.place, "inputs[\(index)].shop",
                "is required where several inputs have the format '\(shop)': the same name for topics of one shop, another for another shop, "
                    + "whose orders may have the same numbers")
        }
        return sources.map {
            var source = $0
            source.isAskedForOwners = asking.contains(source.shop)
            if alone.contains(source.topic) { source.shop = source.topic }
            return source
        }
    }

    /// Names of rfmd's own topics.
    var outputs: OutputTopics {
        OutputTopics(settings.outputs.topics.mapValues(\.value), ladders: version.ladders.map(\.name))
    }

    static func eventsTopic(_ settings: Settings) -> String {
        settings.outputs.topics["events"]?.value ?? "rfm.events"
    }

    /// Topics that shards read without the intake.
    var directInputs: [String] { settings.inputs.filter { $0.intake == nil }.map(\.topic.value) }

    /// Topics that are read by shards or by the intake: a letter goes back to where its record first stood.
    var topicsRead: Set<String> { Set(version.mappings.map(\.topic) + sources.map(\.topic)) }

    /// Partitions of the topic of the intake's events, where no input that is read directly says it.
    var eventPartitions: Int32? { settings.partitions.map { Int32($0) } }
}
