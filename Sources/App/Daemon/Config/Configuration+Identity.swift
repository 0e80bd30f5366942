// The parts of a configuration that concern the merging and the erasure of customers.
import Codec
import Intake
import Model
import Rules
import Settings
import Worker

extension Settings {
    var identityPolicy: IdentityPolicy? {
        guard let identity else { return nil }
        var policy = IdentityPolicy()
        policy.maxIDs = identity.maxIDs ?? policy.maxIDs
        policy.ignored = identity.ignored.map { TextPattern($0) }
        return policy
    }

    var erasurePolicy: ErasurePolicy? {
        guard let erasure else { return nil }
        var policy = ErasurePolicy(within: erasure.within)
        policy.maxPerHour = erasure.maxPerHour ?? policy.maxPerHour
        return policy
    }

    var identityOutputs: OptionalOutputs {
        var outputs: OptionalOutputs = []
        if identity != nil { outputs.insert(.identity) }
        if erasure != nil { outputs.insert(.erasure) }
        return outputs
    }

    /// The name of the requests topic, or nil if there is none.
    var requestsTopic: String? {
        routesCustomers ? OutputTopics(outputs.topics.mapValues(\.value), ladders: []).requests : nil
    }
}

extension Configuration {
    /// Returns the mapping of the requests topic, which is a shop of its own.
    static func requestsSource(_ settings: Settings, _ money: MoneyRules, _ zone: ZoneTable, _ problems: Problems)
        -> SourceMapping?
    {
        guard let input = settings.requests, let intake = input.intake, let topic = settings.requestsTopic,
            var source = MappingCompiler.mapping(input, intake, "inputs", money, calendar: zone, problems)
        else { return nil }
        (source.topic, source.shop) = (topic, topic)
        return source
    }

    /// The topic to which commands write native events if there is an intake.
    var topicForEvents: String { settings.requestsTopic ?? outputs.events }

    /// The sources that `inputs` lists, which excludes the requests topic.
    var inputSources: [SourceMapping] { settings.routesCustomers ? Array(sources.dropLast()) : sources }

    /// The first topic from which shards read native events without any override.
    var directNativeInput: String? {
        version.mappings.first { mapping in
            let native = Mapping.native(topic: mapping.topic).readingNativePortraits(version.schema)
            var mapping = mapping
            mapping.kinds = mapping.kinds.filter { $0.value != .erase }
            return mapping == native || mapping == native.readingNativeFeedback()
        }?.topic
    }
}

extension SourceMapping {
    /// Applies `identity` and `erasure`.
    func routingCustomers(_ settings: Settings) -> SourceMapping {
        var source = self
        (source.identity, source.erases) = (settings.identityPolicy, settings.erasure != nil)
        source.movesOrders =
            settings.identity != nil && topic != settings.requestsTopic && events.contains { $0.kind == .order }
        guard settings.schema.dimensions.contains("also") else { return source }
        // A record's member `also` then holds the dimension, and no ids.
        for index in events.indices where events[index].kind != .erase {
            source.events[index].also.removeAll { also in
                guard case .at(let paths, _) = also else { return false }
                return paths.contains { $0.text == "/also" }
            }
        }
        return source
    }
}

extension Mapping {
    /// Returns this mapping of a directly read input with the format's name for erase requests, which a shard rejects. If
    /// the input uses that name for another kind, or has its own names for erase requests, it stays as it is.
    func rejectingErasures(of input: InputSettings) -> Mapping {
        var mapping = self
        if [.native, .cloudevents].contains(input.format), input.kinds["erase"] == nil, kinds["erase"] == nil {
            mapping.kinds["erase"] = .erase
            if input.format == .cloudevents { mapping.kinds["customer.erase"] = kinds["customer.erase"] ?? .erase }
        }
        return mapping
    }
}
