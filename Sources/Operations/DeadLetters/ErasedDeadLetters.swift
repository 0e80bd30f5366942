// Recognises dead letters that belong to erased customers. These records stay in the topic until retention deletes
// them.
import Intake
import Worker

package struct ErasedDeadLetters {
    private let erased: ErasedList
    /// The topics whose keys are customer ids.
    private let keyedTopics: [String]
    /// The prefixes that each source adds to its customer ids.
    private let prefixes: [String: Set<String>]
    private let document = Document()

    /// A JSON member may identify a customer if its name contains one of these words and ends in `id` or `mail`. So may
    /// a member called `id`, if the name of its parent contains one of these words.
    private static let customerWords = ["customer", "user", "mail", "anonymous"]
    /// A dead letter with one of these reasons is an erase request that still has to be carried out, perhaps for
    /// another id of the same person. It therefore stays visible until it is replayed.
    private static let erasureReasons = ["erasure_off", "erases_alias", "limit_erasures"]

    package init(_ erased: ErasedList, _ outputs: OutputTopics, sources: [SourceMapping] = []) {
        prefixes = Dictionary(sources.map { ($0.topic, $0.customerPrefixes) }) { $0.union($1) }
        (self.erased, keyedTopics) = (erased, [outputs.events, outputs.requests])
    }

    package func contains(_ deadLetter: StoredDeadLetter) -> Bool {
        if erased.isEmpty { return false }
        if ErasedDeadLetters.erasureReasons.contains(deadLetter.reason) && !deadLetter.isReplayed { return false }
        var ids = (deadLetter.record.value ?? []).withUnsafeBytes { bytes in
            document.read(bytes).map { customerIDs(in: $0, parent: "") } ?? []
        }
        ids = (prefixes[deadLetter.source.topic] ?? [""]).flatMap { prefix in ids.map { Array(prefix.utf8) + $0 } }
        if keyedTopics.contains(deadLetter.source.topic), let key = deadLetter.record.key { ids.append(key) }
        return ids.contains { erased[$0]?.covers(deadLetter.timestamp ?? Int64.min) == true }
    }

    private func customerIDs(in node: Node, parent: String) -> [[UInt8]] {
        guard node.isContainer else { return [] }
        return node.children.flatMap { child -> [[UInt8]] in
            let name = node.isObject ? child.memberName.lowercased() : parent
            if child.isContainer { return customerIDs(in: child, parent: name) }
            let subject = name == "id" ? parent : name
            guard child.isString || child.isNumber, name.hasSuffix("id") || name.hasSuffix("mail"),
                ErasedDeadLetters.customerWords.contains(where: { subject.contains($0) })
            else { return [] }
            // Also match the forms that an input's mapping may produce. Mappings lowercase email addresses, and take
            // the last component of an id such as `gid://shopify/Customer/17`.
            let text = child.asText
            return [text, text.lowercased(), String(text.split(separator: "/").last ?? "")].map { Array($0.utf8) }
        }
    }
}
