// A one-off campaign that was sent to a destination, or is scheduled to be. The log of edits describes it even after its
// playbook is retired, and also keeps the labels of playbooks that have ended.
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

    /// How long an edit may take to reach the daemons, in ms.
    package static let margin: Int64 = 60_000

    package init?(_ edit: Edit, _ document: Document) {
        guard edit.object.kind == .playbook, case .set(let text) = edit.change,
            let root = Array(text.utf8).withUnsafeBytes({ document.read($0) }),
            let time = root.member("trigger")?.string("once")
        else { return nil }
        (playbook, self.time) = (edit.object.name, time)
        name = root.string("label") ?? root.member("with")?.string("label") ?? playbook
        (rule, consent) = (root.string("when") ?? "", root.string("consent"))
    }

    /// Whether an edit at this time certainly comes before the sending.
    package func isWaiting(at now: Int64) -> Bool { CivilTime.parse(time).map { $0 > now + Self.margin } == true }

    /// Returns an identifier that the events' schemas allow. It depends only on the name, so a retry is recognised.
    package static func playbook(for name: String) -> String {
        let words = name.split { !($0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0))) }
        if words == [name[...]] && name.count <= 64 { return name }
        return
            "\(words.isEmpty ? "campaign" : words.joined(separator: "_").prefix(48))-\(Digest(of: Array(name.utf8)).short)"
    }
}

extension Edit {
    package func label(_ document: Document) -> String? {
        guard case .set(let text) = change else { return nil }
        return Array(text.utf8).withUnsafeBytes { document.read($0)?.string("label") }
    }
}

/// The campaigns in a log of edits. Each revision is parsed only once.
package struct SentCampaigns {
    package private(set) var all: [SentCampaign] = []
    /// The last label of each playbook and one-off campaign.
    package private(set) var labels: [String: String] = [:]
    private var lastRead: Digest?

    package init() {}

    package mutating func update(from revisions: [Revision]) {
        let start = revisions.lastIndex { $0.nonce == lastRead }.map { $0 + 1 } ?? 0
        if start == 0 { (all, labels) = ([], [:]) }
        let document = Document()
        for revision in revisions[start...] {
            for edit in revision.edits where edit.object.kind == .playbook {
                let (name, campaign) = (edit.object.name, SentCampaign(edit, document))
                // A campaign that is changed or cancelled before its time was never sent.
                let index = labels[name] == nil ? nil : all.lastIndex { $0.playbook == name }
                if let index, campaign != nil || all[index].isWaiting(at: revision.time) {
                    all.remove(at: index)
                    labels[name] = nil
                }
                if let campaign { all.append(campaign) }
                if let label = campaign?.name ?? edit.label(document) { labels[name] = label }
            }
        }
        lastRead = revisions.last?.nonce
    }
}
