// The parts of a configuration that deal with merging and erasing customers. Both are done by the intake, which is the
// mapping and repartition stage. Commands write merge and erase requests to a requests topic, which the intake also
// reads.
import Codec
import Intake
import Model
import Settings
import Worker

extension Settings {
    var identityPolicy: IdentityPolicy? {
        guard let identity else { return nil }
        var policy = IdentityPolicy()
        policy.maxIDs = identity.maxIDs ?? policy.maxIDs
        policy.maxAddresses = identity.maxAddresses ?? policy.maxAddresses
        policy.linksAccounts = identity.linksAccounts ?? policy.linksAccounts
        policy.staff = identity.staff.map { TextPattern($0) }
        policy.ignored = identity.ignored.map { TextPattern($0) }
        policy.keepsRoomForAddresses = visitors != nil
        let shared = inputs.filter { $0.overlap != .separate }
        policy.joinsPayers = shared.contains(where: \.hasPayerIDs) && shared.contains { $0.saleRole != .payments }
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
        routesCustomers ? OutputTopics(outputs, ladders: []).requests : nil
    }
}

extension Configuration {
    /// Returns the mapping of the requests topic, which is treated as a separate shop.
    static func requestsSource(_ settings: Settings, _ money: MoneyRules, _ zone: ZoneTable, _ problems: Problems)
        -> SourceMapping?
    {
        guard let input = settings.requests, let intake = input.intake, let topic = settings.requestsTopic,
            var source = MappingCompiler.mapping(
                input, intake, "inputs", money, calendar: zone, problems, direct: directMapping(input, settings))
        else { return nil }
        (source.topic, source.shop) = (topic, topic)
        return source
    }

    /// The topic that commands write native events to when the intake is in use.
    package var topicForEvents: String { settings.requestsTopic ?? outputs.events }

    /// The sources listed under `inputs`. The requests topic is not included.
    package var inputSources: [SourceMapping] { settings.routesCustomers ? Array(sources.dropLast()) : sources }

    /// The first directly read topic that uses rfmd's native event format with the default mapping.
    package var directNativeInput: String? {
        version.mappings.first { mapping in
            let native = Mapping.native(topic: mapping.topic).readingNativePortraits(version.schema)
            var mapping = mapping
            if mapping.anonymous == .pointers(["/anonymous"]) { mapping.anonymous = native.anonymous }
            mapping.kinds = mapping.kinds.filter { $0.value != .erase }
            return mapping == native || mapping == native.readingNativeFeedback()
        }?.topic
    }
}

extension SourceMapping {
    /// Returns this mapping with the `identity`, `erasure` and `visitors` settings applied.
    func routingCustomers(_ settings: Settings) -> SourceMapping {
        var source = self
        (source.identity, source.erases) = (settings.identityPolicy, settings.erasure != nil)
        source.movesOrders =
            settings.identity != nil && topic != settings.requestsTopic && events.contains { $0.kind == .order }
        source.events = events.map { $0.applying(settings) }
        source.directEvents = directEvents.map { $0.applying(settings) }
        return source
    }
}

extension SourceMapping.Event {
    fileprivate func applying(_ settings: Settings) -> Self {
        var event = self
        event.keepsVisitors = settings.visitors != nil
        guard settings.schema.dimensions.contains("also"), kind != .erase else { return event }
        // The configuration declares a dimension named `also`. A record's `also` member therefore holds that dimension,
        // and must not be read as additional customer ids.
        event.also.removeAll { also in
            guard case .at(let paths, _) = also else { return false }
            return paths.contains { $0.text == "/also" }
        }
        return event
    }
}

extension Mapping {
    /// Returns a mapping that recognises the input's anonymous ids, if `visitors` is configured.
    func markingVisitors(of input: InputSettings, _ settings: Settings) -> Mapping {
        if settings.visitors == nil { return self }
        let own = settings.schema.dimensions.contains("anonymous") ? nil : input.fields["anonymous"]
        var mapping = self
        switch (own, input.format) {
        case (.pointer(let pointer)?, _): mapping.anonymous = .pointers([pointer.value])
        case (.constant(let text)?, _): mapping.anonymous = .constant(text.value)
        case (nil, .native): mapping.anonymous = .pointers(["/anonymous"])
        case (nil, .cloudevents): mapping.anonymous = .pointers(["/data/anonymous", "/anonymous"])
        case (nil, .segment), (nil, .rudderstack): mapping.anonymous = .pointers(["/anonymousId"])
        case (nil, .debezium), (nil, .mapped): break
        }
        return mapping
    }

    /// Returns a mapping that recognises the format's event type for erase requests, so that a directly read input
    /// rejects them instead of skipping them. The mapping is unchanged if the input uses that type name for another
    /// kind of event, or defines its own names for erase requests.
    func rejectingErasures(of input: InputSettings) -> Mapping {
        var mapping = self
        if [.native, .cloudevents].contains(input.format), input.kinds["erase"] == nil, kinds["erase"] == nil {
            mapping.kinds["erase"] = .erase
            if input.format == .cloudevents { mapping.kinds["customer.erase"] = kinds["customer.erase"] ?? .erase }
        }
        return mapping
    }
}
