// Encodes effects, which are the engine's decisions, as CloudEvents 1.0 in JSON (docs/events/subscribe.md). For
// example, an effect may raise a warning or move a customer to another segment. A segmentation is called a ladder.
import Model
import Rules

/// Writes the events of one version of the rules. The parts shared by all events of the same kind are prepared once, as
/// a template. The encoder is immutable after `init`.
package final class EventEncoder: Sendable {
    package enum Format: String, Sendable { case structured, binary }

    /// The CloudEvents `source` attribute: /rfmd/<cluster>/<group>.
    package let source: String

    let templates: EventTemplates
    let exponent: Int

    package init(source: String, rules: Ruleset, version: Digest) {
        self.source = source
        templates = EventTemplates(rules, source: source, version: version)
        exponent = rules.currencyExponent
    }

    /// Creates an encoder for a warning that has been removed from the rules of `other`.
    private init(removed name: String, _ other: EventEncoder) {
        source = other.source
        templates = EventTemplates(removed: name, of: other.templates)
        exponent = other.exponent
    }

    /// Returns the `source` attribute. CloudEvents requires a URI reference, and a group may have any name, so the
    /// cluster and group names are escaped.
    package static func source(cluster: String, group: String) -> String {
        "/rfmd/\(cluster.percentEncoded)/\(group.percentEncoded)"
    }

    /// Returns the index of the effect's template, which is less than `templateCount`. There is one index for each
    /// ladder, then one for each warning, then `removedWarningsIndex`, and then one more for each ladder's pending
    /// downgrades. The last four indexes are for merges and erasures, for tags, for campaign actions, and for campaign
    /// entries and feedback.
    package func templateIndex(of effect: Effect) -> Int {
        switch effect.kind {
        case .rungChanged: return ladderIndex(of: effect)
        case .downgradePending, .downgradeWithdrawn: return removedWarningsIndex + 1 + ladderIndex(of: effect)
        case .customerMerged, .customerErased: return templateCount - 4
        case .tagEntered, .tagLeft: return templateCount - 3
        case .actionDue, .actionWithdrawn: return templateCount - 2
        case .trialEntered, .trialSkipped, .feedback: return templateCount - 1
        case .warningRaised:
            guard let index = warningIndex(of: effect) else {
                preconditionFailure("the raised warning is not in this rules version")
            }
            return templates.ladders.count + index
        case .warningResolved:
            return templates.ladders.count + (warningIndex(of: effect) ?? templates.warnings.count)
        }
    }

    /// The template index for all warnings that this rules version has removed. If such a warning is still raised for a
    /// customer, an event must be emitted to resolve it.
    private var removedWarningsIndex: Int { templates.ladders.count + templates.warnings.count }

    @inline(__always)
    func ladderIndex(of effect: Effect) -> Int {
        for index in templates.ladders.indices where effect.name.equals(templates.ladders[index].name) { return index }
        preconditionFailure("the effect's ladder is not in this rules version")
    }

    /// Returns the index of the effect's warning, or nil if this rules version has no warning of that name.
    @inline(__always)
    private func warningIndex(of effect: Effect) -> Int? {
        for index in templates.warnings.indices where effect.name.equals(templates.warnings[index].name) {
            return index
        }
        return nil
    }

    package var templateCount: Int { removedWarningsIndex + 5 + templates.ladders.count }

    /// Returns the CloudEvents `type` attribute, which is `rfm.NAME.changed.v1` for a ladder.
    package func type(of effect: Effect) -> String {
        switch effect.kind {
        case .rungChanged: templates.ladders[templateIndex(of: effect)].type
        case .warningRaised: EventType.warningRaised.rawValue
        case .warningResolved: EventType.warningResolved.rawValue
        case .downgradePending: EventType.downgradePending.rawValue
        case .downgradeWithdrawn: EventType.downgradeWithdrawn.rawValue
        case .tagEntered: EventType.tagEntered.rawValue
        case .tagLeft: EventType.tagLeft.rawValue
        case .customerMerged: EventType.merged.rawValue
        case .customerErased: EventType.erased.rawValue
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback:
            CampaignTemplate.types[effect.kind]?.rawValue ?? ""
        }
    }

    /// Returns the CloudEvents `subject` and `partitionkey` attributes: the customer id with forbidden characters
    /// escaped.
    package static func attribute(ofCustomer id: UnsafeRawBufferPointer) -> [UInt8] {
        AttributeText.replacement(of: id) ?? Array(id)
    }

    /// Appends the whole event in structured mode. The event id is `idPrefix` followed by `position`, and is never
    /// reused. The prefix must not need JSON escaping. `templateIndex` must be the result of `templateIndex(of:)` for
    /// this effect.
    package func appendStructured(
        _ effect: Effect, templateIndex: Int, idPrefix: [UInt8], position: Int, to buffer: ByteBuffer
    ) {
        write(effect, templateIndex, to: buffer) { $0.appendStructured(effect, $1, idPrefix, position) }
    }

    package func appendStructured(_ effect: Effect, idPrefix: [UInt8], position: Int, to buffer: ByteBuffer) {
        appendStructured(
            effect, templateIndex: templateIndex(of: effect), idPrefix: idPrefix, position: position, to: buffer)
    }

    /// Appends only the event's data, which is the record value in binary mode.
    package func appendData(_ effect: Effect, to buffer: ByteBuffer) {
        write(effect, templateIndex(of: effect), to: buffer) { $0.appendData(effect, $1) }
    }

    @inline(__always)
    private func write(
        _ effect: Effect, _ templateIndex: Int, to out: ByteBuffer, _ body: (EventJSONWriter, Int) -> Void
    ) {
        if templateIndex != removedWarningsIndex {
            return templates.fragments.bytes.withUnsafeBytes {
                body(EventJSONWriter(encoder: self, fragments: JSONFragmentBytes($0), out: out), templateIndex)
            }
        }
        let removed = EventEncoder(removed: String(decoding: effect.name, as: UTF8.self), self)
        removed.templates.fragments.bytes.withUnsafeBytes {
            body(
                EventJSONWriter(encoder: removed, fragments: JSONFragmentBytes($0), out: out),
                removed.templates.ladders.count)
        }
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always)
    fileprivate func equals(_ bytes: [UInt8]) -> Bool {
        if count != bytes.count { return false }
        for index in 0..<count where self[index] != bytes[index] { return false }
        return true
    }
}
