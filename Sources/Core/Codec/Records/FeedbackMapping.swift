// Describes where to find the campaign, the feedback kind and the arm (campaign variant) in a topic's feedback events.
// Feedback is a marketing system's report that a customer has, for example, opened a message (docs/orders/inputs.md).
import Model

/// The fields specific to feedback events.
package enum FeedbackField: String, CaseIterable, Sendable {
    case campaign, feedback, arm

    /// Returns the rejection for a record that lacks this field or has an unusable value in it. `paths` is appended to
    /// the message.
    package func rejection(isMissing: Bool, paths: String = "") -> Rejection {
        let expected =
            self == .feedback
            ? "one of \(FeedbackKind.allCases.map(\.rawValue).joined(separator: ", "))"
            : "the \(rawValue) name, as a string of at most \(Limits.portraitTextBytes) bytes"
        return Rejection(isMissing ? .missingField : .wrongField, field: rawValue, expected: expected + paths)
    }
}

extension FeedbackKind {
    /// Looks up a kind by its name, ignoring case.
    package init?(named text: UnsafeRawBufferPointer) {
        let kind = FeedbackKind.allCases.first { PortraitValue.matches(text, lowercase: Array($0.rawValue.utf8)) }
        guard let kind else { return nil }
        self = kind
    }
}

/// The sources of the feedback fields in one topic. The mapping is empty if the topic's feedback is not read.
package struct FeedbackMapping: Sendable, Equatable {
    package var sources: [FeedbackField: Mapping.Source] = [:]
    /// Maps lower-case record values to feedback kinds. A kind's own name is always accepted and need not be listed.
    package var words: [String: FeedbackKind] = [:]

    package init() {}

    /// Creates the mapping for the native field names under each of the prefixes.
    package init(under prefixes: [String]) {
        for field in FeedbackField.allCases { sources[field] = .pointers(prefixes.map { "\($0)/\(field.rawValue)" }) }
    }

    package var isEmpty: Bool { self == FeedbackMapping() }

    var pointers: [String] {
        sources.values.flatMap { source -> [String] in if case .pointers(let pointers) = source { pointers } else { [] }
        }
    }

    func append(to buffer: ByteBuffer) {
        for field in FeedbackField.allCases { buffer.appendSource(sources[field] ?? .pointers([])) }
        buffer.appendStrings(words.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value.rawValue] })
    }

    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        for field in FeedbackField.allCases {
            let source = try reader.readSource()
            if source != .pointers([]) { sources[field] = source }
        }
        let texts = try reader.readStrings()
        for index in stride(from: 0, to: texts.count - 1, by: 2) {
            words[texts[index]] = FeedbackKind(rawValue: texts[index + 1])
        }
    }
}

extension Mapping {
    /// Returns a copy of this mapping that also reads feedback events in the native format.
    package func readingNativeFeedback() -> Mapping {
        var mapping = self
        (mapping.kinds["feedback"], mapping.feedback) = (.feedback, FeedbackMapping(under: [""]))
        return mapping
    }
}
