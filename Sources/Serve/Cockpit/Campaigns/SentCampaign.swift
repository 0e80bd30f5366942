// A one-off campaign that was sent to a destination. The log of edits describes it even after its playbook is retired.
import Codec
import Intake
import Model
import Rules
import Worker

struct SentCampaign {
    let playbook: String
    /// The name that the manager chose.
    let name: String
    let time: String
    let rule: String
    let destination: String

    init?(_ edit: Edit, _ document: Document) {
        guard edit.object.kind == .playbook, case .set(let text) = edit.change,
            let root = Array(text.utf8).withUnsafeBytes({ document.read($0) }),
            let time = root.member("trigger")?.string("once"), let name = root.member("with")?.string("label")
        else { return nil }
        (playbook, self.name, self.time) = (edit.object.name, name, time)
        (rule, destination) = (root.string("when") ?? "", root.string("to") ?? "")
    }

    /// Returns an identifier that the events' schemas allow. It depends only on the name, so a retry is recognised.
    static func playbook(for name: String) -> String {
        let words = name.split { !($0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0))) }
        if words == [name[...]] && name.count <= 64 { return name }
        return
            "\(words.isEmpty ? "campaign" : words.joined(separator: "_").prefix(48))-\(Digest(of: Array(name.utf8)).short)"
    }
}

extension Cockpit {
    var sentCampaigns: [SentCampaign] {
        let document = Document()
        return options.editor?.published?.edits.revisions.flatMap(\.edits).compactMap { SentCampaign($0, document) }
            ?? []
    }

    func sentCampaign(_ name: String) -> SentCampaign? {
        sentCampaigns.first { $0.name == name || $0.playbook == name }
    }
}

extension RuleFile {
    /// Returns the consent that the compiler gives a new playbook to this destination, or nil for the usual ones.
    func consent(for destination: String) -> String? {
        let object = Edit.Object(kind: .playbook, name: Digest.zero.short)
        let sample = Edit(
            object: object, change: .set("{ trigger: { once: 2026-01-01T00:00:00Z }, to: '\(destination)' }"))
        return applying([sample]).compiled.version.playbooks.first { $0.name == object.name }?.consent
    }
}
