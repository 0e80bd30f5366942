// Decodes campaign feedback: a marketing system's report that a customer has opened a message, unsubscribed, and so on.
// The campaign, the feedback kind and the arm (campaign variant) are encoded as a `PortraitUpdate`, which is the list
// of extra values that an event carries to the engine.
import CSimdJSON
import Model
import Rules

final class FeedbackDecoder {
    /// For each field, the indexes of its values in the parser's result.
    private var slots: [FeedbackField: [Int]] = [:]
    private var constants: [FeedbackField: UnsafeRawBufferPointer] = [:]
    private let words: [(word: [UInt8], kind: FeedbackKind)]
    /// The indexes of the consent attributes that an unsubscribe sets to "refused".
    private let consentFields: [Int]
    /// True if feedback is read only because a consent is declared.
    private let skipsAllButUnsubscribes: Bool
    private let update = ByteBuffer()

    /// Adds the mapping's pointers to `plan`.
    init(_ mapping: FeedbackMapping, _ contact: ContactPolicy, _ schema: PortraitSchema, plan: OpaquePointer) {
        consentFields = contact.consentFields(in: schema) ?? []
        skipsAllButUnsubscribes = !contact.readsFeedback && !consentFields.isEmpty
        words = mapping.words.map { (Array($0.key.utf8), $0.value) }
        for (field, source) in mapping.sources {
            switch source {
            case .pointers(let pointers): slots[field] = pointers.map { Int(csj_plan_add(plan, $0, $0.utf8.count)) }
            case .constant(let text): constants[field] = RecordDecoder.copy(text)
            }
        }
    }

    deinit { for constant in constants.values { constant.deallocate() } }

    /// Returns the feedback kind and the encoded update. The update is valid until the next call. An unsubscribe is
    /// never rejected: if its campaign or arm is unusable, that value is left out of the update. Returns nil for
    /// feedback that is skipped.
    func decode(_ values: UnsafePointer<csj_value>) throws(Rejection) -> (FeedbackKind, UnsafeRawBufferPointer)? {
        if skipsAllButUnsubscribes && (try? kind(values)) != .unsubscribed { return nil }
        let kind = try kind(values)
        update.removeAll()
        do throws(Rejection) { try appendCampaign(kind, values) } catch { if kind != .unsubscribed { throw error } }
        if kind == .unsubscribed {
            withUnsafeBytes(of: ConsentStatement.Kind.refused.rawValue) { refusal in
                for field in consentFields { update.appendPortraitValue(.integer, field: field, refusal) }
            }
        }
        return (kind, update.bytes)
    }

    private func kind(_ values: UnsafePointer<csj_value>) throws(Rejection) -> FeedbackKind {
        guard let name = try text(.feedback, values) else { throw FeedbackField.feedback.rejection(isMissing: true) }
        let word = words.first { PortraitValue.matches(name, lowercase: $0.word) }
        guard let kind = word?.kind ?? FeedbackKind(named: name) else {
            throw FeedbackField.feedback.rejection(isMissing: false)
        }
        return kind
    }

    private func appendCampaign(_ kind: FeedbackKind, _ values: UnsafePointer<csj_value>) throws(Rejection) {
        guard let name = try text(.campaign, values) else { throw FeedbackField.campaign.rejection(isMissing: true) }
        update.appendPortraitValue(.campaign, field: FeedbackKind.allCases.firstIndex(of: kind) ?? 0, name)
        if let arm = try text(.arm, values) { update.appendPortraitValue(.arm, field: 0, arm) }
    }

    /// Returns the field's first value that is neither null nor blank.
    private func text(_ field: FeedbackField, _ values: UnsafePointer<csj_value>) throws(Rejection)
        -> UnsafeRawBufferPointer?
    {
        var text = constants[field] ?? UnsafeRawBufferPointer(start: nil, count: 0)
        for slot in slots[field] ?? [] where text.isEmpty && values[slot].type > CSJ_NULL.rawValue {
            if values[slot].type == CSJ_CONTAINER.rawValue { throw field.rejection(isMissing: false) }
            text = PortraitValue.trimmed(RecordDecoder.text(values[slot]))
        }
        if text.count > Limits.portraitTextBytes { throw field.rejection(isMissing: false) }
        return text.isEmpty ? nil : text
    }
}
