// Writes the JSON of one output event by interleaving prepared fragments with the values of an effect, which is a
// decision of the engine. Many events report that a customer has moved to another rung. A rung is a segment, and a
// ladder is an ordered list of rungs.
import Model
import Rules

/// Writes a single event. It must not outlive the bytes that `fragments` points to.
struct EventJSONWriter {
    let encoder: EventEncoder
    let fragments: JSONFragmentBytes
    let out: ByteBuffer

    @inline(__always)
    func append(_ piece: JSONFragments.Piece) { out.append(contentsOf: fragments[piece]) }

    func appendStructured(_ effect: Effect, _ templateIndex: Int, _ idPrefix: [UInt8], _ position: Int) {
        out.append(contentsOf: "{\"specversion\":\"1.0\",\"id\":\"")
        out.append(contentsOf: idPrefix)
        out.appendDecimal(Int64(position))
        append(head(effect.kind, templateIndex))
        let customerStart = out.count
        let replacement = AttributeText.replacement(of: effect.customer)
        if let replacement { replacement.withUnsafeBytes(out.appendJSON) } else { out.appendJSON(effect.customer) }
        let customerEnd = out.count
        out.append(contentsOf: ",\"time\":")
        let timeStart = out.count
        out.appendTimestamp(effect.decidedAt)
        let timeEnd = out.count
        out.append(contentsOf: ",\"datacontenttype\":\"application/json\",\"partitionkey\":")
        out.appendCopy(customerStart..<customerEnd)
        out.append(contentsOf: ",\"data\":{\"customer_id\":")
        if replacement == nil { out.appendCopy(customerStart..<customerEnd) } else { out.appendJSON(effect.customer) }
        appendRest(effect, templateIndex, decidedAt: timeStart..<timeEnd)
        out.append(contentsOf: "}")
    }

    func appendData(_ effect: Effect, _ templateIndex: Int) {
        out.append(contentsOf: "{\"customer_id\":")
        out.appendJSON(effect.customer)
        appendRest(effect, templateIndex, decidedAt: nil)
    }

    @inline(__always)
    private func head(_ kind: EffectKind, _ templateIndex: Int) -> JSONFragments.Piece {
        switch kind {
        case .rungChanged: encoder.templates.ladders[templateIndex].head
        case .warningRaised: encoder.templates.warnings[templateIndex - encoder.templates.ladders.count].raisedHead
        case .warningResolved: encoder.templates.warnings[templateIndex - encoder.templates.ladders.count].resolvedHead
        case .downgradePending: encoder.templates.downgrade.pendingHead
        case .downgradeWithdrawn: encoder.templates.downgrade.withdrawnHead
        case .tagEntered: encoder.templates.tag.enteredHead
        case .tagLeft: encoder.templates.tag.leftHead
        case .customerMerged: encoder.templates.departure.mergedHead
        case .customerErased: encoder.templates.departure.erasedHead
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback:
            encoder.templates.campaign.heads[kind] ?? .none
        }
    }

    /// Appends the data fields that follow the customer id. If the decision time has already been written, `decidedAt`
    /// is its range in the buffer.
    private func appendRest(_ effect: Effect, _ templateIndex: Int, decidedAt: Range<Int>?) {
        switch effect.kind {
        case .rungChanged:
            out.append(contentsOf: ",\"from\":")
            if let from = effect.from { out.appendJSON(from) } else { out.append(contentsOf: "null") }
            out.append(contentsOf: ",\"to\":")
            out.appendJSON(effect.to)
            appendRule(ofRung: effect.from, encoder.templates.ladders[templateIndex])
        case .warningRaised, .warningResolved:
            append(encoder.templates.warnings[templateIndex - encoder.templates.ladders.count].severity)
            out.appendJSON(effect.to)
            appendDigest("episode", of: effect)
            out.append(contentsOf: ",\"raised_at\":")
            out.appendTimestamp(effect.raisedAt)
        case .downgradePending, .downgradeWithdrawn: appendDowngrade(effect)
        case .tagEntered, .tagLeft:
            out.append(contentsOf: ",\"tag\":")
            out.appendJSON(effect.name)
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback: appendCampaignFields(effect)
        case .customerMerged, .customerErased: return appendDeparture(effect)
        }
        if let consents = effect.consents { appendConsents(consents) }
        if let scores = effect.scores {
            out.append(contentsOf: ",\"scores\":")
            out.appendScoresJSON(exponent: encoder.exponent) { scores[$0] }
        }
        appendValues(effect)
        appendCause(effect, decidedAt)
        switch effect.kind {
        case .rungChanged:
            appendDistance(
                effect, encoder.templates.rungs[encoder.templates.ladders[templateIndex].firstRung + Int(effect.rung)])
        case .warningRaised, .warningResolved:
            append(encoder.templates.warnings[templateIndex - encoder.templates.ladders.count].rule)
        case .downgradePending, .downgradeWithdrawn:
            out.append(contentsOf: "}")
            if effect.kind == .downgradePending { appendPrevention(effect) }
            append(encoder.templates.end)
        case .tagEntered, .tagLeft: appendRule(ofTag: effect.name)
        case .customerMerged, .customerErased: break
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback:
            out.append(contentsOf: "}")
            append(encoder.templates.end)
        }
        appendDecisionTime(effect, decidedAt)
        out.append(contentsOf: "}")
    }

    /// Appends the fields of an event about a merged or erased customer. Such an event has no `values` and no `cause`.
    @inline(never)
    private func appendDeparture(_ effect: Effect) {
        if effect.kind == .customerMerged {
            out.append(contentsOf: ",\"into\":")
            out.appendJSON(effect.to)
            let rungs = effect.lastRungs.map { "\(JSONFragments.json($0.ladder)):\(JSONFragments.json($0.rung))" }
            out.append(text: ",\"rungs\":{\(rungs.joined(separator: ","))}")
        }
        append(encoder.templates.end)
        out.appendTimestamp(effect.decidedAt)
        out.append(contentsOf: "}")
    }

    private func appendConsents(_ consents: EffectConsents) {
        for (field, key) in encoder.templates.consents {
            append(key)
            out.append(text: consents[field]?.description ?? "null")
        }
        out.append(contentsOf: "}")
    }

    /// Appends a tag's rule. Its expression is null if this rules version has removed the tag.
    private func appendRule(ofTag name: UnsafeRawBufferPointer) {
        out.append(contentsOf: "},\"rule\":{\"tag\":")
        out.appendJSON(name)
        out.append(contentsOf: ",\"expression\":")
        let known = encoder.templates.tag.rules.first { $0.tag.elementsEqual(name) }
        if let known { append(known.rule) } else { out.append(contentsOf: "null") }
        out.append(contentsOf: "}")
        append(encoder.templates.end)
    }

    private func appendDowngrade(_ effect: Effect) {
        out.append(contentsOf: ",\"ladder\":")
        out.appendJSON(effect.name)
        out.append(contentsOf: ",\"from\":")
        if let from = effect.from { out.appendJSON(from) } else { out.append(contentsOf: "null") }
        out.append(contentsOf: ",\"to\":")
        out.appendJSON(effect.to)
        appendDigest("episode", of: effect)
        out.append(contentsOf: ",\"effective_at\":")
        out.appendTimestamp(effect.raisedAt)
    }

    /// Appends the condition that would prevent a pending downgrade: a rung's rule must hold again, or must stop
    /// holding.
    private func appendPrevention(_ effect: Effect) {
        let ladder = encoder.templates.ladders[encoder.ladderIndex(of: effect)]
        let (rung, rule) = ladder.rules[Int(effect.rung)]
        out.append(contentsOf: ",\"prevention\":{\"rung\":")
        rung.withUnsafeBytes(out.appendJSON)
        out.append(contentsOf: ",\"expression\":")
        append(rule)
        out.append(contentsOf: rung.elementsEqual(effect.to) ? ",\"must_hold\":false" : ",\"must_hold\":true")
        out.append(contentsOf: ",\"conditions\":[")
        append(encoder.templates.rungs[ladder.firstRung + Int(effect.rung)].own, effect.distance.next)
        out.append(contentsOf: "]}")
    }

    /// Appends the rule of the rung that the customer left. After a downgrade, this is the rule that no longer holds.
    /// Writes null if the customer had no rung, or if that rung has no rule or is not in this rules version.
    private func appendRule(ofRung name: UnsafeRawBufferPointer?, _ ladder: LadderTemplate) {
        out.append(contentsOf: ",\"from_rule\":")
        if let name, let known = ladder.rules.first(where: { $0.rung.elementsEqual(name) }) {
            return append(known.rule)
        }
        out.append(contentsOf: "null")
    }

    @inline(__always)
    private func appendDecisionTime(_ effect: Effect, _ range: Range<Int>?) {
        if let range { out.appendCopy(range) } else { out.appendTimestamp(effect.decidedAt) }
    }

    /// Appends the id that links the events about one occurrence of a warning, a downgrade or an entry into a campaign.
    /// It is a digest of the customer, `Effect.name` and `Effect.raisedAt`.
    func appendDigest(_ key: StaticString, of effect: Effect) {
        // Use the end of the buffer as scratch space for the digest's input, and then overwrite it.
        let start = out.count
        out.appendLengthPrefixed(effect.customer)
        out.appendLengthPrefixed(effect.name)
        out.append(effect.raisedAt)
        let episode = Digest(of: UnsafeRawBufferPointer(rebasing: out.bytes[start...]))
        out.truncate(to: start)
        out.append(contentsOf: ",\"")
        out.append(contentsOf: key)
        out.append(contentsOf: "\":\"")
        episode.append(to: out)
        out.append(contentsOf: "\"")
    }

    private func appendValues(_ effect: Effect) {
        out.append(contentsOf: ",\"values\":{\"recency\":")
        if let recency = effect.recency { out.appendDecimal(Int64(recency)) } else { out.append(contentsOf: "null") }
        out.append(contentsOf: ",\"orders\":{")
        for index in encoder.templates.windows.indices {
            append(encoder.templates.windows[index].key)
            out.appendDecimal(effect.windows[encoder.templates.windows[index].number].orders)
        }
        out.append(contentsOf: "},\"spend\":{")
        for index in encoder.templates.windows.indices {
            append(encoder.templates.windows[index].key)
            out.appendMoney(effect.windows[encoder.templates.windows[index].number].spend, exponent: encoder.exponent)
        }
    }

    private func appendCause(_ effect: Effect, _ decidedAt: Range<Int>?) {
        switch effect.cause {
        case .event:
            out.append(contentsOf: "}},\"cause\":{\"kind\":\"event\",\"event_id\":")
            out.appendJSON(effect.event)
        case .deadline:
            out.append(contentsOf: "}},\"cause\":{\"kind\":\"deadline\",\"due\":")
            appendDecisionTime(effect, decidedAt)
        case .version:
            out.append(contentsOf: "}},\"cause\":{\"kind\":\"version\",\"version\":")
            append(encoder.templates.version)
        case .merge: out.append(contentsOf: "}},\"cause\":{\"kind\":\"merge\"")
        }
    }

    private func appendDistance(_ effect: Effect, _ rung: RungTemplate) {
        append(rung.rule)
        append(rung.next, effect.distance.next)
        append(rung.between)
        append(rung.previous, effect.distance.previous)
        append(rung.end)
    }

    private func append(_ indexes: Range<Int>, _ values: EffectConditions) {
        precondition(indexes.count == values.count, "an effect must be encoded with the rules version that produced it")
        for index in 0..<indexes.count {
            let condition = encoder.templates.conditions[indexes.lowerBound + index]
            let measured = values[index]
            append(condition.head)
            append(measured.value, condition.unit)
            out.append(contentsOf: ",\"threshold\":")
            append(measured.threshold, condition.unit)
            append(measured.holds ? condition.holds : condition.fails)
        }
    }

    private func append(_ value: Int64?, _ unit: ValueType) {
        guard let value else { return out.append(contentsOf: "null") }
        switch unit {
        case .number: out.appendMillionths(value)
        case .money: out.appendMoney(value, exponent: encoder.exponent)
        case .duration: out.appendDecimal(value)
        case .text: append(encoder.templates.comparedStrings[Int(value)])
        case .boolean: preconditionFailure("a condition without sides has no values")
        }
    }
}
