// Reads the `playbooks`, `contact` and `campaigns` sections. A playbook is an automated campaign that is triggered by a
// warning, a tag or a segment change. It may have several arms, which are variants of its action, and a control group
// called the holdout.
//
// The Config target checks that the warnings, tags and other names that these sections refer to exist.
import Model

extension SettingsLoader {
    /// The valid range for `expires` and for a campaign's measurement window, in milliseconds.
    private static let lifetimeRange: ClosedRange<Int64> = 60_000...86_400_000 * 365

    static func playbooks(_ root: inout Section, _ definitions: inout [String: Definition]) -> [PlaybookSettings] {
        let (items, problems) = (root.items("playbooks"), root.problems)
        if items.count > Limits.playbooks {
            problems.add(
                items[Limits.playbooks].location, "playbooks",
                "there are \(items.count) campaigns; at most \(Limits.playbooks) are allowed", cause: .tooMany)
        }
        var names: Set<String> = []
        return items.enumerated().compactMap { index, item in
            var section = Section(item, path: "playbooks[\(index)]", problems: problems)
            guard case .mapping = item.content else { return nil }
            let name = section.uniqueName(among: &names, "there is already a campaign named")
            if let name { definitions[name.value] = Definition(node: item) }
            return playbook(&section, name ?? Located("", location: item.location, key: section.fullKey("name")))
        }
    }

    static func editedPlaybook(_ node: YAMLNode, _ path: String, _ problems: Problems) -> PlaybookSettings? {
        var section = Section(node, path: path, problems: problems)
        guard let name = section.required("name", at: node.location) else { return nil }
        return playbook(&section, name)
    }

    private static func playbook(_ section: inout Section, _ name: Located<String>) -> PlaybookSettings {
        var playbook = PlaybookSettings(name: name, trigger: trigger(&section))
        checkName(name, section.problems, label: "Spring sale")
        playbook.label =
            section.checked("label") { $0.isCampaignName ? nil : "expected \(String.campaignNameRule)" }?.value
        playbook.wait = section.duration("wait", in: delayRange)
        playbook.when = section.nonEmpty("when")
        playbook.again = section.duration("again", in: delayRange)
        playbook.expires = section.duration("expires", in: lifetimeRange)
        playbook.holdout = section.share(
            "holdout", in: 0...Assignment.buckets - 1, bounds: "below 100%", example: "20% or 0.2")
        playbook.salt =
            section.checked("salt") {
                $0.utf8.count > Limits.campaignNameBytes ? "must be at most \(Limits.campaignNameBytes) bytes" : nil
            }?.value
        (playbook.favourite, playbook.consent) = (section.nonEmpty("favourite"), section.nonEmpty("consent"))
        playbook.onOrder = section.choice("on_order", OrderReaction.self)
        playbook.arms = arms(&section)
        if var measure = section.section("measure") {
            playbook.window = measure.duration("for", in: lifetimeRange)
            (playbook.margin, playbook.spendLimit) = (measure.margin(), measure.nonEmpty("limit"))
            measure.finish()
        }
        section.finish(advice: [
            "margin": "write measure: { margin: 40% }", "cooldown": "use 'again', as in again: 60d",
            "quiet": "set it under 'contact', where it applies to all campaigns",
            "at_most": "set it under 'contact', where it applies to all campaigns",
        ])
        return playbook
    }

    private static func trigger(_ playbook: inout Section) -> PlaybookSettings.Trigger? {
        let (key, problems) = (playbook.fullKey("trigger"), playbook.problems)
        let forms = "{ warning: NAME }, { tag: NAME }, { once: TIME } or { ladder: NAME, from: RUNG, to: RUNG }"
        guard let node = playbook.node("trigger") else {
            problems.add(playbook.location, key, "is required: \(forms)")
            return nil
        }
        guard case .mapping = node.content else {
            problems.add(node.location, key, "expected \(forms)")
            return nil
        }
        let problemsBefore = problems.list.count
        var section = Section(node, path: key, problems: problems)
        let (warning, tag) = (section.nonEmpty("warning"), section.nonEmpty("tag"))
        let (ladder, from, to) = (section.nonEmpty("ladder"), section.words("from"), section.words("to"))
        let once = section.nonEmpty("once")
        section.finish()
        guard problems.list.count == problemsBefore else { return nil }
        switch (once, warning, tag, ladder, (from + to).first) {
        case (let once?, nil, nil, nil, nil):
            if let time = CivilTime.parse(once.value), (Limits.earliestTime...Limits.latestTime).contains(time) {
                return .once(time)
            }
            problems.add(at: once, "expected a time such as 2026-11-23T09:00:00Z")
        case (nil, let warning?, nil, nil, nil): return .warning(warning)
        case (nil, nil, let tag?, nil, nil): return .tag(tag)
        case (nil, nil, nil, let ladder?, _?): return .ladder(ladder, from: from, to: to)
        case (nil, nil, nil, _?, nil):
            problems.add(node.location, key, "specify a rung of the ladder in 'from', 'to' or both")
        case (_, _, _, nil, let rung?):
            problems.add(
                at: rung,
                "inside 'trigger', 'from' and 'to' refer to rungs and require 'ladder'; to set a destination, put 'to' at the same level as 'trigger'"
            )
        default: problems.add(node.location, key, "expected exactly one of \(forms)")
        }
        return nil
    }

    /// Reads a playbook's arms. If no arms are listed, the playbook's own `to`, `with` and cost settings define a
    /// single arm. Otherwise those settings are the defaults for the listed arms.
    private static func arms(_ playbook: inout Section) -> [PlaybookSettings.Arm] {
        let (key, problems) = (playbook.fullKey("arms"), playbook.problems)
        let common = action(&playbook, defaults: .init())
        let items = playbook.items("arms")
        if items.isEmpty { return [.init(action: common)] }
        if items.count > Limits.arms {
            problems.add(
                items[Limits.arms].location, key,
                "there are \(items.count) variants; at most \(Limits.arms) are allowed", cause: .tooMany)
        }
        var names: Set<String> = []
        return items.enumerated().compactMap { index, item in
            var section = Section(item, path: "\(key)[\(index)]", problems: problems)
            guard case .mapping = item.content else { return nil }
            let name = section.uniqueName(among: &names, "the campaign already has a variant named")
            if let name { checkName(name, problems) }
            if let name, name.value == Assignment.holdoutName {
                problems.add(
                    at: name,
                    "the name '\(name.value)' is reserved: to add a holdout, set 'holdout: 20%' at the same level as 'arms'"
                )
            }
            let arm = PlaybookSettings.Arm(
                name: name?.value, weight: section.integer("weight", in: 1...10_000),
                action: action(&section, defaults: common))
            section.finish()
            return arm
        }
    }

    private static func action(_ section: inout Section, defaults: PlaybookSettings.Action) -> PlaybookSettings.Action {
        var action = defaults
        action.destination = section.nonEmpty("to") ?? defaults.destination
        action.cost = section.cost("cost") ?? defaults.cost
        action.costPerOrder = section.cost("cost_per_order") ?? defaults.costPerOrder
        guard var with = section.section("with") else { return action }
        for key in with.namesWithValue {
            // Unset variables are left as they are, because a message to customers may contain a literal dollar sign.
            action.parameters[key] =
                with.node(key).flatMap { with.text(of: $0, key: with.fullKey(key), keepsUnsetVariables: true) }?.value
            if key.isEmpty { with.problems.add(with.locationOfKey(key), with.path, "a key must not be empty") }
        }
        let bytes = action.parameters.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        if action.parameters.count > Limits.armParameters || bytes > Limits.armParameterBytes {
            with.problems.add(
                with.location, with.path,
                "a variant can have at most \(Limits.armParameters) parameters, with at most \(Limits.armParameterBytes) bytes of keys and values in total; keep long text in the system that sends the message"
            )
        }
        return action
    }

    static func contact(_ root: inout Section) -> ContactSettings {
        var contact = ContactSettings()
        guard var section = root.section("contact") else { return contact }
        if let node = section.node("at_most") { contact.cap = cap(node, section.fullKey("at_most"), section.problems) }
        contact.quiet = section.text("quiet").flatMap { quietHours($0, section.problems) }
        contact.consent = section.nonEmpty("consent")
        if section.flag("requires_consent") == true {
            contact.requiresConsent = section.locationOfKey("requires_consent")
        }
        if section.flag("wait_for_orders") == true { contact.waitsForOrders = section.locationOfKey("wait_for_orders") }
        section.finish()
        return contact
    }

    private static func cap(_ node: YAMLNode, _ key: String, _ problems: Problems) -> (times: Int, period: Int64)? {
        let problemsBefore = problems.list.count
        if case .mapping = node.content {
            var section = Section(node, path: key, problems: problems)
            let times = section.integer("times", in: 1...Limits.cappedEntries)
            let period = section.duration("in", in: 1_000...delayRange.upperBound)
            section.finish()
            if let times, let period { return (times, period) }
        }
        if problems.list.count == problemsBefore {
            problems.add(node.location, key, "expected a number and a period, such as { times: 2, in: 7d }")
        }
        return nil
    }

    private static func quietHours(_ text: Located<String>, _ problems: Problems) -> (start: Int, end: Int)? {
        let day = 24 * 60
        func minutes(_ time: Substring) -> Int? {
            guard let match = time.wholeMatch(of: /\s*([0-9]{1,2})(?::([0-5][0-9]))?\s*/), let hour = Int(match.1)
            else { return nil }
            let minutes = hour * 60 + (match.2.flatMap { Int($0) } ?? 0)
            return minutes <= day ? minutes % day : nil
        }
        let times = text.value.split(omittingEmptySubsequences: false) { "-–~".contains($0) }.map(minutes)
        guard times.count == 2, let start = times[0], let end = times[1] else {
            problems.add(at: text, "expected two times of day, such as \"21:00-09:00\", found '\(text.value)'")
            return nil
        }
        guard (1...day - 60).contains((end - start + day) % day) else {
            problems.add(
                at: text,
                "the two times must differ, and leave at least one hour a day outside the quiet hours")
            return nil
        }
        return (start, end)
    }

    static func campaigns(_ root: inout Section) -> CampaignsSettings {
        var campaigns = CampaignsSettings()
        guard var section = root.section("campaigns") else { return campaigns }
        if section.flag("feedback") == true { campaigns.feedback = section.locationOfKey("feedback") }
        (campaigns.margin, campaigns.window) = (section.margin(), section.duration("for", in: lifetimeRange))
        if campaigns.window != nil { campaigns.windowLocation = section.locationOfKey("for") }
        section.finish()
        return campaigns
    }
}

extension Section {
    /// Reads the required `name` key and adds its value to `names`. `duplicateMessage` is the start of the error
    /// message for a name that is already in use.
    fileprivate mutating func uniqueName(among names: inout Set<String>, _ duplicateMessage: String) -> Located<String>?
    {
        guard let name = required("name", at: location) else { return nil }
        if !names.insert(name.value).inserted {
            problems.add(at: name, "\(duplicateMessage) '\(name.value)'")
        }
        return name
    }

    /// Reads a percentage or a fraction, and returns it in ten-thousandths. `bounds` describes `range` in the error
    /// message.
    fileprivate mutating func share(_ key: String, in range: ClosedRange<Int>, bounds: String, example: String) -> Int?
    {
        guard let text = text(key) else { return nil }
        let percent = text.value.wholeMatch(of: /(\S+?)\s*[%％]/)?.1
        let parts = try? Decimal(written: percent.map(String.init) ?? text.value)?
            .minorUnits(exponent: percent == nil ? 4 : 2)
        if let parts, range.contains(Int(parts)) { return Int(parts) }
        problems.add(
            at: text,
            "expected a percentage \(bounds), with up to two decimal places, such as \(example), found '\(text.value)'")
        return nil
    }

    fileprivate mutating func margin() -> Double? {
        share("margin", in: 1...10_000, bounds: "above 0 and at most 100%", example: "40% or 0.4")
            .map { Double($0) / 10_000 }
    }

    /// Reads an amount that may have more decimal places than its currency.
    fileprivate mutating func cost(_ key: String) -> Decimal? {
        guard let text = text(key) else { return nil }
        if let cost = Decimal(written: text.value), (0...1e9).contains(Double(text.value) ?? -1) { return cost }
        problems.add(
            at: text,
            "expected an amount from 0 to 1000000000 without a currency, such as 0.02, found '\(text.value)'")
        return nil
    }
}

extension Decimal {
    /// Parses a decimal number. Like YAML, it also accepts one without a leading zero, such as `.5`.
    fileprivate init?(written text: String) { try? self.init(text.hasPrefix(".") ? "0" + text : text) }
}
