// Adds the names and paths of feedback events to the mapping of a directly read input. A feedback event reports what
// happened to a campaign message: it was sent, opened or clicked, or the customer unsubscribed.
import Codec
import Model
import Settings

extension Settings {
    /// True if feedback is read, or at least the unsubscribes among it.
    var readsUnsubscribes: Bool { campaigns.feedback != nil || !schema.fields(of: .consent).isEmpty }
}

extension Mapping {
    /// Returns a copy of this mapping that also reads the feedback events of `input`. If `isEnabled` is false, the copy
    /// reads no feedback events.
    func readingFeedback(of input: InputSettings, isEnabled: Bool) -> Mapping {
        var mapping = self
        var (feedback, names) = (FeedbackMapping(), ["feedback"])
        switch input.format {
        case .native: feedback = FeedbackMapping(under: [""])
        case .cloudevents: feedback = FeedbackMapping(under: ["/data", ""])
        case .debezium: (feedback, names) = (FeedbackMapping(under: ["/payload/after", "/after"]), [])
        case .mapped: names = []
        case .segment, .rudderstack: (feedback, names) = (.segment, Array(FeedbackMapping.segment.words.keys))
        }
        // The input's own names replace those of the format. A name that is already used for another kind keeps its
        // meaning.
        for name in names where input.kinds["feedback"] == nil && kinds[name] == nil { mapping.kinds[name] = .feedback }
        guard isEnabled, mapping.kinds.values.contains(.feedback) else {
            mapping.kinds = mapping.kinds.filter { $0.value != .feedback }
            return mapping
        }
        for field in FeedbackField.allCases {
            switch input.fields[field.rawValue] {
            case nil: break
            case .pointer(let pointer)?: feedback.sources[field] = .pointers([pointer.value])
            case .constant(let text)?: feedback.sources[field] = .constant(text.value)
            }
        }
        mapping.feedback = feedback
        return mapping
    }
}

extension FeedbackMapping {
    /// The events of Segment's email specification.
    fileprivate static let segment = {
        var mapping = FeedbackMapping()
        mapping.sources = [
            .campaign: .pointers(["/properties/campaign_name", "/properties/campaign_id"]),
            .feedback: .pointers(["/event"]),
        ]
        mapping.words = [
            "email delivered": .sent, "email opened": .opened, "email link clicked": .clicked,
            "unsubscribed": .unsubscribed, "email marked as spam": .unsubscribed,
        ]
        return mapping
    }()
}
