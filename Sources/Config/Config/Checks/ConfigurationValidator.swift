// Finds the configuration problems that the Settings target cannot detect by itself. A ladder is a segmentation of
// customers, and its rungs are the segments.
import Codec
import Model
import Rules
import Settings
import Worker

struct ConfigurationValidator {
    let problems: Problems
    var isForEdits = false

    func add(_ location: FileLocation, _ key: String, _ message: String) { problems.add(location, key, message) }

    func zone(_ name: Located<String>) -> ZoneTable { ZoneLoader.load(name, orReport: add) ?? .utc }

    func money(_ settings: MoneySettings) -> MoneyRules {
        let currency = settings.currency
        let exponent = Currencies.exponent(currency.value)
        if exponent == nil {
            add(
                currency.location, "money.currency",
                "'\(currency.value)' is not an ISO 4217 currency code, such as EUR or CNY\(ConfigurationValidator.upperCaseHint(currency.value))"
            )
        }
        var money = MoneyRules(currency: currency.value, exponent: exponent ?? 2)
        for (name, text) in settings.rates {
            guard let foreign = Currencies.exponent(name.value) else {
                problems.add(
                    at: name,
                    "'\(name.value)' is not an ISO 4217 currency code\(ConfigurationValidator.upperCaseHint(name.value))"
                )
                continue
            }
            if name.value == currency.value {
                problems.add(
                    at: name,
                    "\(name.value) is the base currency (money.currency) and cannot have a rate: list only other currencies"
                )
                continue
            }
            guard let rate = try? Decimal(text.value), rate.coefficient > 0, abs(rate.scale) <= 18 else {
                add(
                    text.location, name.key,
                    "expected the value of 1 \(name.value) in \(currency.value), such as \"7.10\"")
                continue
            }
            money.rates[name.value] = .init(rate: rate, exponent: foreign)
        }
        return money
    }

    private static func upperCaseHint(_ name: String) -> String {
        Currencies.exponent(name.uppercased()) == nil ? "" : ": write \(name.uppercased())"
    }

    /// Reports input settings that are ambiguous, or that would cause every record to be skipped or rejected.
    func input(_ input: InputSettings, _ key: String, _ money: MoneyRules) {
        let mapping = Configuration.mapping(input)
        var kinds: [String: String] = [:]
        for name in Mapping.Kind.allCases.map(\.name) {
            for value in input.kinds[name] ?? [] {
                let normalised = mapping.normalisedKind(value.value)
                if let other = kinds[normalised], other != name {
                    add(value.location, "\(key).kind.\(name)", "'\(value.value)' is already mapped to '\(other)'")
                }
                kinds[normalised] = kinds[normalised] ?? name
            }
        }
        if case .constant(let kind)? = input.kindSelector, mapping.kinds[mapping.normalisedKind(kind.value)] == nil {
            add(
                kind.location, "\(key).kind.at",
                "'\(kind.value)' is set as the kind of all records but is not a known kind, so every record would be skipped; known kinds: "
                    + mapping.kinds.keys.sorted().joined(separator: ", "))
        }
        if mapping.readsOrders && mapping.fields[.status] == nil {
            add(
                input.topic.location, "\(key).fields.status",
                "is required for an input with orders: use a JSON pointer such as /status, or { value: counts } if every order counts"
            )
        }
        if case .constant(let status)? = input.fields["status"], !["counts", "gone"].contains(status.value) {
            add(status.location, "\(key).fields.status", "'\(status.value)' is neither 'counts' nor 'gone'")
        }
        if input.format == .mapped && input.fields["amount"] != nil && input.fields["currency"] == nil
            && !money.rates.isEmpty
        {
            add(
                input.topic.location, "\(key).fields.currency",
                "is required when money.rates is set: use a JSON pointer such as /currency, or { value: \(money.currency) } if all amounts are in that currency"
            )
        }
        if case .constant(let currency)? = input.fields["currency"], currency.value != money.currency,
            money.rates[currency.value] == nil
        {
            add(
                currency.location, "\(key).fields.currency",
                "'\(currency.value)' is neither money.currency (\(money.currency)) nor in money.rates: every amount would be rejected"
            )
        }
    }

    func topics(_ settings: Settings, _ ladders: [LadderSource]) {
        // These keys of `outputs.topics` belong to optional features: the intake, grace periods, tags, playbooks,
        // alerts, identity, erasure, profiles, the copies of snapshots, the group's health and the senders' failover.
        // While a feature is off, its key may name a ladder's topic instead. If there is no such ladder, the key is
        // harmless and is not reported.
        let optionalKeys = [
            "events", "intake", "downgrades", "tags", "actions", "trials", "alerts", "identity", "requests", "relay",
            "erased", "profiles", "snapshots", "health", "deliveries",
        ]
        let hasIntake = settings.inputs.contains { $0.intake != nil }
        let outputs = OutputTopics(settings.outputs, ladders: ladders.map(\.name))
        let alerts = settings.usesAlerts ? [(key: "alerts", topic: outputs.alerts)] : []
        let enabled = settings.identityOutputs.union(settings.outputs.writesProfiles ? .profiles : [])
            .union(settings.sharedOutputs)
        let own = (outputs.allOutputs(ladders: [], using: enabled, hasIntake: hasIntake) + alerts).map(\.key)
        let optional = OptionalOutputs(
            hasTags: !settings.tags.isEmpty, hasPlaybooks: !settings.playbooks.isEmpty,
            readsFeedback: settings.campaigns.feedback != nil
        ).union(enabled)
        let keys = Set(
            own + outputs.eventOutputs(ladders: ladders, using: optional).map(\.key) + settings.editableLadders)
        for (key, topic) in settings.outputs.topics where !keys.contains(key) && !optionalKeys.contains(key) {
            add(
                topic.location, "outputs.topics.\(key)",
                "there is no such output; known outputs: \(keys.sorted().joined(separator: ", "))")
        }
        for ladder in settings.ladders
        where Ruleset.reservedNames.contains(ladder.name.value) || own.contains(ladder.name.value) {
            problems.add(at: ladder.name, "the name '\(ladder.name.value)' is taken")
        }
        var topicUses: [String: String] = [:]
        // Topics that are not configured get default names, and other topics must not collide with those either.
        let defaults = outputs.allOutputs(ladders: ladders, using: optional, hasIntake: hasIntake) + alerts
        for (key, topic) in defaults where settings.outputs.topics[key] == nil {
            topicUses[topic] = "the \(key) topic"
        }
        for input in settings.inputs {
            if let other = topicUses[input.topic.value], other != "an input" {
                problems.add(at: input.topic, "'\(input.topic.value)' is already \(other)")
            }
            topicUses[input.topic.value] = "an input"
        }
        for (key, topic) in settings.outputs.topics.sorted(by: { $0.key < $1.key }) {
            if let other = topicUses[topic.value] {
                add(topic.location, "outputs.topics.\(key)", "'\(topic.value)' is already \(other)")
            }
            topicUses[topic.value] = "the \(key) topic"
        }
    }

    /// Reports ladder names that clash with a key that these rules add to `outputs.topics` or to exported customer
    /// state. If the rules do not add that key, the name is still allowed, as it was in earlier releases.
    func ladderNames(_ settings: Settings, _ rules: Ruleset) {
        var owners: [String: String] = [:]
        if rules.scorer != nil || rules.needsFit { owners["scores"] = "the scores in a customer's state" }
        if rules.ladders.contains(where: { $0.source.grace > 0 }) {
            owners["downgrades"] = "the topic for pending downgrades, because a ladder has a grace period"
            owners["pending_downgrades"] = "the pending downgrades in a customer's state"
        }
        if !rules.tags.isEmpty { owners["tags"] = "the tags topic" }
        if !rules.playbooks.isEmpty { owners["actions"] = "the actions topic" }
        if !rules.playbooks.isEmpty || rules.contact.readsFeedback { owners["trials"] = "the trials topic" }
        for name in settings.ladders.map(\.name) {
            guard let owner = owners[name.value] else { continue }
            problems.add(at: name, "the name '\(name.value)' is taken by \(owner): rename this ladder")
        }
    }

    /// Reports duplicate names, and checks the limits on the number of ladders, warnings, tags and rungs.
    func names(_ settings: Settings) {
        let (ladderCount, warningCount) = (settings.ladders.count, settings.warnings.count)
        func reportDuplicates(_ names: [Located<String>], _ what: String) {
            for (index, name) in names.enumerated() where names[..<index].contains(where: { $0.value == name.value }) {
                problems.add(at: name, "there is already a \(what) '\(name.value)'")
            }
        }
        reportDuplicates(settings.ladders.map(\.name), "ladder")
        reportDuplicates(settings.warnings.map(\.name), "warning")
        reportDuplicates(settings.tags.map(\.name), "tag")
        if settings.tags.count > Limits.tags, let last = settings.tags.last {
            problems.add(
                at: last.name,
                "there are \(settings.tags.count) tags, including the preset's; at most \(Limits.tags) are allowed",
                cause: .tooMany)
        }
        // If every ladder comes from a preset, report the problem at the `preset` key.
        if ladderCount > Limits.ladders,
            let last = settings.ladders.last.flatMap({ $0.name.location.file <= 0 ? $0.name : settings.preset })
        {
            problems.add(
                at: last,
                "there are \(ladderCount) ladders, including the preset's; at most \(Limits.ladders) are allowed",
                cause: .tooMany)
        }
        if warningCount > Limits.warnings, let last = settings.warnings.last {
            problems.add(
                at: last.name,
                "there are \(warningCount) warnings, including the preset's; at most \(Limits.warnings) are allowed",
                cause: .tooMany)
        }
        for ladder in settings.ladders where ladder.rungs.count > Limits.rungsPerLadder {
            problems.add(
                at: ladder.name,
                "the ladder has \(ladder.rungs.count) rungs; at most \(Limits.rungsPerLadder) are allowed",
                cause: .tooMany)
        }
    }

    /// Checks the ladders, warnings, tags and playbooks, and the settings that refer to them.
    func definitions(_ settings: inout Settings, _ scores: ScoreSettings?, _ money: MoneyRules) {
        settings.omitBrowsingUnlessItFits()
        topics(settings, settings.ladders.map(LadderSource.init))
        names(settings)
        rules(&settings, scores, money)
        DestinationCheck(settings: settings, problems: problems).run()
        PlaybookCheck(settings: settings, exponent: money.exponent, problems: problems).run()
    }

    func rules(_ settings: inout Settings, _ scores: ScoreSettings?, _ money: MoneyRules) {
        func problems(_ warnings: [WarningSettings]) -> [RulesetProblem] {
            Ruleset.problems(
                ladders: settings.ladders.map(LadderSource.init), warnings: warnings.map(WarningSource.init),
                currencyExponent: money.exponent, halfLives: settings.halfLives, scores: scores,
                schema: settings.schema, tags: settings.tags.map(TagSource.init),
                playbooks: settings.playbooks.map(PlaybookSource.init))
        }
        let found = problems(settings.warnings)
        if found.isEmpty { return }
        // A file written for 0.3.0 may leave no room for this warning's window or statistic, and must still load.
        let older = settings.warnings.filter { $0.name.value != "no_second_order" || $0.name.location.file == 0 }
        if !isForEdits, problems(older).isEmpty {
            settings.warnings = older
            return
        }
        for problem in found {
            switch problem {
            case .shape: preconditionFailure("Ruleset.problems does not check the shape of ladders")
            case .rung(let ladder, let rung, let problem):
                guard let when = settings.ladders[ladder].rungs[rung].when else { continue }
                add(when, problem, of: "ladder '\(settings.ladders[ladder].name.value)'")
            case .warning(let index, let problem):
                add(settings.warnings[index].when, problem, of: "warning '\(settings.warnings[index].name.value)'")
            case .tag(let index, let problem):
                add(settings.tags[index].when, problem, of: "tag '\(settings.tags[index].name.value)'")
            case .playbook(let index, let problem):
                guard let when = settings.playbooks[index].when else { continue }
                add(when, problem, of: "campaign '\(settings.playbooks[index].name.value)'")
            }
        }
    }

    /// Reports a problem in a rule. A preset is valid on its own, so if one of its rules fails, the configuration has
    /// changed something that the rule uses.
    private func add(_ when: Located<String>, _ problem: RuleProblem, of owner: String) {
        let advice =
            ". This rule belongs to a preset. Either provide what it uses, or replace the \(owner) with your own of "
            + "the same name; 'rfmd presets NAME' prints a preset to copy from"
        problems.add(
            when.location(atByte: problem.offset, of: when.value), when.key,
            problem.message + (when.location.file <= 0 ? "" : advice), cause: problem.cause)
    }

    func emitFrom(_ settings: Settings) -> Int64? {
        switch settings.emitFrom {
        case nil: return settings.time.usesEventClock ? .min : nil
        case .firstStart: return nil
        case .earliest: return .min
        case .timestamp(let text, let location):
            if let time = CivilTime.parse(text) { return time }
            add(location, "emit_from", "expected first-start, earliest or a time such as 2026-11-23T00:00:00Z")
            return nil
        }
    }
}
