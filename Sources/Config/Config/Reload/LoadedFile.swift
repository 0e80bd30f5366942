// Records which configuration file a daemon last loaded, as the digests of the objects that edits can replace. The record
// is a text file in the snapshot folder (docs/development/formats/edits.md). No decision about a customer depends on it.
import Codec
import Glibc
import Model
import Settings
import TextIO
import Worker

/// What the snapshot folder says about the file that a daemon last loaded.
package struct LoadedFile {
    private typealias Digests = [Edit.Object: String]

    private let file: Configuration
    /// Nil if no daemon has saved any, or if this process may not read them.
    private let digests: Digests?
    /// The edits that this instance's file overrode, as release 0.4.0 listed them. The digests take precedence.
    private let formerList: String?

    /// Reads the record in the snapshot folder of `file`.
    package init(comparedTo file: Configuration) {
        self.file = file
        digests = file.settings.address.isEmpty ? nil : Self.readDigests(at: file.loadedDigestsPath)
        formerList = Files.contents(of: file.formerListPath)
    }

    package var isKnown: Bool { digests != nil || formerList != nil }

    /// Whether loading the compared file may bring an edit back. If not, a starting daemon need not read the edits.
    package var mayBringBackEdits: Bool {
        guard file.settings.cockpit.allowsEditing else { return false }
        if let digests { return digests != Self.digests(of: file) }
        return formerList?.isEmpty == false
    }

    /// Returns true if the loaded file is known to define the object differently.
    package func differs(on object: Edit.Object) -> Bool {
        guard let digests else { return false }
        return digests[object] != file.base(of: object)?.description
    }

    /// Only these edits can be discarded without changing the running rules. If the loaded file is not known, the one
    /// that it is compared to stands in for it.
    package func overriddenEdits(in log: EditLog) -> [Edit] {
        let edits = log.revisions.latestEdits
        if let digests { return edits.filter { $0.isOverridden(by: digests[$0.object]) } }
        // Before the first start after an upgrade, only the former list knows that a playbook was in the file.
        guard let formerList else { return file.overriddenEdits(in: log) }
        return edits.filter { edit in
            guard let revision = log.revisions.last(where: { $0.edits.contains(edit) }) else { return false }
            return formerList.contains("\(revision.nonce) \(edit.object.kind) \(edit.object.name)\n")
        }
    }

    /// Records that a daemon has loaded this file. With editing off, it removes the record.
    package static func save(_ file: Configuration) throws(TextFailure) {
        if file.settings.cockpit.allowsEditing {
            let lines = digests(of: file).map { "\($0.kind) \($0.name) \($1)\n" }
            try AtomicFile(file.loadedDigestsPath).write { $0.buffer.append(text: lines.sorted().joined()) }
        } else {
            unlink(file.loadedDigestsPath)
        }
        unlink(file.formerListPath)
    }

    private static func digests(of file: Configuration) -> Digests {
        file.definitions.reduce(into: [:]) { $0[$1.object] = file.base(of: $1.object)?.description }
    }

    private static func readDigests(at path: String) -> Digests? {
        guard let bytes = try? SettingsLoader.contents(of: path) else { return nil }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").reduce(into: Digests()) { digests, line in
            let words = line.split(separator: " ").map(String.init)
            guard words.count == 3, let kind = Edit.Kind(rawValue: words[0]) else { return }
            digests[Edit.Object(kind: kind, name: words[1])] = words[2]
        }
    }
}

extension Configuration {
    package var loadedDigestsPath: String {
        "\(settings.snapshots.folder.value)/rules.\(Digest(of: Array(settings.kafka.group.utf8)).short).digests"
    }

    fileprivate var formerListPath: String { "\(portraitNamesPath).\(Digest(of: Array(instance.utf8)).short).edits" }
}
