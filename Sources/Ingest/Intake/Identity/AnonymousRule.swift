// Finds out whether a mapped record marks its customer id as anonymous (docs/people/identity.md), and passes the mark
// on.
import Codec
import Model

struct AnonymousRule: Sendable {
    /// What the native event has directly after an anonymous customer id.
    static let member = ",\"anonymous\":true"

    /// One source for each path of the customer id, up to the last that holds anonymous ids.
    fileprivate var ids: [(source: SourceMapping.Source, isAnonymous: Bool)] = []
    let flags: [SourceMapping.Source]

    /// True if the native member is the only mark.
    var isNative: Bool {
        guard ids.isEmpty, flags.count == 1, case .at(let paths, let options) = flags[0] else { return false }
        return paths.map(\.text) == ["/anonymous"] && options.words.isEmpty
    }

    /// Returns nil if the rule marks nothing.
    init?(_ event: SourceMapping.Event) {
        if event.anonymous.isEmpty { return nil }
        let sources = event.fields[.customerID] ?? []
        let own = Set(sources.flatMap(\.paths).map(\.text))
        func namesID(_ mark: SourceMapping.Source) -> Bool {
            guard case .at(let paths, let options) = mark else { return false }
            return options.words.isEmpty && paths.contains { own.contains($0.text) }
        }
        flags = event.anonymous.filter { !namesID($0) }
        let marked = Set(event.anonymous.filter(namesID).flatMap(\.paths).map(\.text))
        for case .at(let paths, let options) in sources {
            ids += paths.map { (.at([$0], options), marked.contains($0.text)) }
        }
        while ids.last?.isAnonymous == false { ids.removeLast() }
    }
}

extension RecordMapper {
    /// Writes the event's customer id, and returns true if it is anonymous.
    func writeCustomer(_ customer: Range<Int>, _ rule: MappingRule) -> Bool {
        json.append(contentsOf: ",\"customer_id\":")
        json.appendJSON(fields.bytes(customer))
        guard isAnonymous(customer, by: rule.anonymous, rule) else { return false }
        json.append(text: AnonymousRule.member)
        return true
    }

    func isAnonymous(_ customer: Range<Int>, by marks: AnonymousRule?, _ rule: MappingRule) -> Bool {
        guard let marks else { return false }
        let origin = marks.ids.first {
            fields.customerIDs([$0.source], rule).contains { $0.elementsEqual(fields.bytes(customer)) }
        }
        return origin?.isAnonymous == true || fields.text(of: marks.flags)?.text.isTrueFlag == true
    }
}
