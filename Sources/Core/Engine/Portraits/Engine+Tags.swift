// Evaluates a customer's tags, and emits an output event for each tag that they gain or lose. A tag is a named rule,
// and a customer has it while the rule is true. The tags are stored as a bit mask in the customer's portrait, which is
// their list of attributes and preferences.
import Model
import Rules

extension Engine {
    /// Updates the customer's tags. Returns the earliest time at which a tag can change, and whether a click could
    /// change a tag before then. Storing the tags can move the portrait items that `features` points to.
    @inline(never)
    func decideTags(_ features: Features, _ decision: Decision, _ causes: InheritedCauses) -> (
        until: Int64, dependsOnClicks: Bool
    ) {
        let (ordinal, codes) = (decision.ordinal, rules.decisions.tags)
        var tags = tags(of: ordinal)
        var (features, until, dependsOnClicks) = (features, Int64.max, false)
        if rules.readsWarnings { features.openWarnings = openWarnings(ordinal) }
        let rulesTime = features.time
        for (tag, code) in codes.enumerated() {
            // A tag such as a birthday follows the clock even while the time stands still for the other rules.
            let standsStill = imports.standsStill && rules.tags[tag].readsSilence
            if imports.standsStill { move(&features, of: ordinal, to: standsStill ? rulesTime : decision.decidedAt) }
            let result = code.rule.evaluate(features, rules.constants)
            until = min(until, standsStill ? timerWhileTimeStands(result.until, at: decision.decidedAt) : result.until)
            if result.dependsOnClicks { dependsOnClicks = true }
            if result.holds == (tags >> tag & 1 == 1) { continue }
            tags ^= 1 << tag
            // Later tags may read this one.
            setTags(tags, of: ordinal)
            if portrait != nil { loadPortrait(ordinal, into: &features) }
            profileMarks?.insert(ordinal)
            let decision = causes.decision(forRulesNaming: code.namedLadders, decision)
            emitTag(result.holds ? .tagEntered : .tagLeft, name: names.tags[tag], decision)
            if result.holds { noteTriggers(decision) { $0.trigger == .tag(tag) && !isReturnedCart(tag, ordinal) } }
        }
        return (until, dependsOnClicks)
    }

    /// Changes the time of everything in `features` but the orders.
    private func move(_ features: inout Features, of ordinal: Int, to time: Int64) {
        let today = day(at: time)
        (features.time, features.day) = (time, today.day)
        (features.dayEndsAt, features.dateMovesBackwards) = (today.endsAt, today.dateMovesBackwards)
        if features.activity0 >= 0 { features.activityAt = min(table.activity(ordinal).pointee.at, time) }
        if portrait != nil { loadPortrait(ordinal, into: &features) }
    }

    /// Returns the customer's tags. Bit n stands for tag n.
    @inline(__always)
    func tags(of ordinal: Int) -> Int64 {
        let items = portraits.items(ordinal)
        return items.index(of: .tags).map { items[$0].value } ?? 0
    }

    func setTags(_ tags: Int64, of ordinal: Int) {
        let item = PortraitItem(.tags, value: tags)
        if let index = portraits.items(ordinal).index(of: .tags) {
            if tags == 0 {
                portraits.remove(index..<index + 1, of: ordinal)
            } else {
                portraits.replace(at: index, with: item, of: ordinal)
            }
        } else {
            portraits.insert(item, at: portraits.items(ordinal).lowerBound(item), of: ordinal)
        }
    }

    func emitTag(_ kind: EffectKind, name: UnsafeRawBufferPointer, _ decision: Decision) {
        guard decision.mute == .none else { return }
        emit(
            decision, kind, name: name, from: nil, to: UnsafeRawBufferPointer(start: nil, count: 0), rung: 0,
            raisedAt: 0)
    }
}
