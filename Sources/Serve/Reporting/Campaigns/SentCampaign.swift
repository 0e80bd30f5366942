// A one-off campaign that was sent to a destination. The log of edits describes it even after its playbook is retired.
import Codec
import Intake
import Model
import Rules
import Worker

package struct SentCampaign {
    package let playbook: String
    /// The name that the manager chose.
    package let name: String
    package let time: String
    package let rule: String
    /// The consent under which it was sent. Nil stands for all consents.
    package let consent: String?

    package init?(_ edit: Edit, _ document: Document) {
        guard edit.object.kind == .playbook, case .set(let text) = edit.change,
            let root = Array(text.utf8).withUnsafeBytes({ document.read($0) }),
            let time = root.member("trigger")?.string("once"), let name = root.member("with")?.string("label")
        else { return nil }
        (playbook, self.name, self.time) = (edit.object.name, name, time)
        (rule, consent) = (root.string("when") ?? "", root.string("consent"))
    }

    /// Returns an identifier that the events' schemas allow. It depends only on the name, so a retry is recognised.
    package static func playbook(for name: String) -> String {
        let words = name.split { !($0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0))) }
        if words == [name[...]] && name.count <= 64 { return name }
        return
            "\(words.isEmpty ? "campaign" : words.joined(separator: "_").prefix(48))-\(Digest(of: Array(name.utf8)).short)"
    }
}

/// The campaigns in a log of edits. Each revision is parsed only once.
package struct SentCampaigns {
    package private(set) var all: [SentCampaign] = []
    private var lastRead: Digest?

    package init() {}

    package mutating func update(from revisions: [Revision]) {
        let start = revisions.lastIndex { $0.nonce == lastRead }.map { $0 + 1 } ?? 0
        if start == 0 { all = [] }
        all += revisions[start...].flatMap(\.edits).compactMap { [document = Document()] in SentCampaign($0, document) }
        lastRead = revisions.last?.nonce
    }
}
