// Decides which inputs are shops, payment providers and trackers, so that a sale that several of them report counts once.
import Intake
import Settings

extension InputSettings {
    package var formatName: String { intake?.formatName ?? format.rawValue }

    /// The format's `source.role`. A direct input loads no format file, so its decoder determines the role.
    package var formatRole: SourceTraits.Role? {
        if let intake { return intake.format?.traits?.role }
        switch format {
        case .native, .cloudevents: return .events
        case .segment, .rudderstack: return .tracker
        case .debezium: return .database
        case .mapped: return nil
        }
    }

    /// The input's `overlap`, or nil if it is not set.
    package var overlap: MappingSettings.Overlap? { intake?.inlineMapping.overlap ?? intake?.format?.overlap }

    /// Whether the input has a tracker's format, or the user's own mapping marks anonymous ids.
    package var isTracker: Bool {
        formatRole == .tracker || fields["anonymous"] != nil
            || ownMappings.contains { $0.fields[MappingSettings.identityPrefix + "anonymous"] != nil }
    }

    /// Also true if only one kind of event marks anonymous ids, as in a shop's topic with purchases and clicks.
    package var marksAnonymousIDs: Bool {
        isTracker || ownFields.contains { $0[MappingSettings.identityPrefix + "anonymous"] != nil }
    }

    /// The paths from which the user's own mapping reads the customer id.
    package var ownCustomerPaths: [Located<String>] {
        if case .pointer(let path)? = fields["customer_id"] { return [path] }
        return ownFields.flatMap { $0["customer_id"] ?? [] }.flatMap { source -> [Located<String>] in
            if case .at(let paths) = source.origin { paths } else { [] }
        }
    }

    /// The fields that the user has mapped, for all events and for each one.
    private var ownFields: [[String: [MappingSettings.Source]]] {
        ownMappings.flatMap { [$0.fields] + $0.events.map(\.fields) }
    }

    private var ownMappings: [MappingSettings] {
        [intake?.inlineMapping, formatRole == nil ? intake?.format : nil].compactMap(\.self)
    }

    /// Whether the format is one for any kind of event, and nothing marks the input as a shop's.
    package var isGeneral: Bool { formatRole == .events && (intake?.inlineMapping.shop ?? intake?.format?.shop) == nil }

    /// Any other input that sets `overlap` says that it repeats a shop's orders, as a payment provider does.
    package var saleRole: SaleRole {
        if isTracker { return .tracker }
        return formatRole == .payments || overlap != nil && overlap != .separate ? .payments : .shop
    }

    var hasPayerIDs: Bool {
        intake?.format?.traits?.hasPayerIDs == true
            && intake?.inlineMapping.fields["customer_id"]?.contains(where: \.isInConfiguration) != true
    }
}

extension Configuration {
    /// True if there are payment providers, and `overlap: none` says that they all belong to another business.
    package var separatesPayments: Bool {
        let providers = settings.inputs.filter { $0.saleRole == .payments }
        return !providers.isEmpty && providers.allSatisfy { $0.overlap == .separate }
    }

    /// Gives each source that supplies orders its `SalePolicy`.
    static func connectSales(_ sources: [SourceMapping], _ settings: Settings, _ problems: Problems) -> [SourceMapping]
    {
        var members: [(index: Int, input: InputSettings, policy: SalePolicy)] = []
        for (index, source) in sources.enumerated() {
            guard let input = settings.inputs.first(where: { $0.topic.value == source.topic }),
                input.overlap != .separate, source.events.contains(where: { $0.kind == .order || $0.kind == .purchase })
            else { continue }
            var policy = SalePolicy(role: input.saleRole)
            policy.overlap = input.overlap.flatMap { SaleOverlap(rawValue: $0.rawValue) } ?? .proven
            policy.prefix = (input.intake?.inlineMapping.prefix ?? input.intake?.format?.prefix)?.value ?? ""
            policy.hasPayerIDs = input.hasPayerIDs
            members.append((index, input, policy))
        }
        checkOverlap(settings.inputs, problems)
        let shops = members.filter { $0.policy.role == .shop }
        let all = members.map {
            SaleSource(role: $0.policy.role, shop: sources[$0.index].shop, prefix: $0.policy.prefix)
        }
        var sources = sources
        for (index, _, policy) in members {
            var policy = policy
            policy.hasOtherSources = policy.overlap == .all || members.contains { $0.policy.role != policy.role }
            policy.needsAmountIndex = members.contains { $0.policy.overlap != .proven }
            policy.sources = all
            policy.isOnlyShop = Set(shops.filter { !$0.input.isGeneral }.map { sources[$0.index].shop }).count <= 1
            sources[index].sales = policy
        }
        return sources
    }

    private static func checkOverlap(_ inputs: [InputSettings], _ problems: Problems) {
        for (index, input) in inputs.enumerated() where input.overlap != nil && input.overlap != .separate {
            func add(_ message: String) { problems.add(input.topic.location, "inputs[\(index)].overlap", message) }
            // A marketplace's format maps no order number, and its sales may be repeated in the merchant's own shop.
            let numbers = input.intake?.format?.fields[MappingSettings.identityPrefix + "order_number"]
            if input.formatRole == .shop && numbers != nil {
                add("a shop's own orders always count: set this on the input of the payment provider or the tracker")
            } else if input.overlap == .all && !inputs.contains(where: { $0.saleRole < input.saleRole }) {
                add("'all' leaves this input's sales to a shop, but no input is a shop's, so none of them would count")
            }
        }
    }
}
