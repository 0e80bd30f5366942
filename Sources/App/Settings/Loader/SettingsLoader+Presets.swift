// Reads the `preset` key and merges the selected presets with the configuration's own definitions. A preset provides
// ladders (customer segmentations), warnings, tags and declarations.
import Model

extension SettingsLoader {
    /// Reads `preset`, `ladders`, `warnings`, `tags` and the declared attributes, dimensions and actions into
    /// `settings`.
    static func readRules(_ root: inout Section, into settings: inout Settings) {
        let names = presetNames(&root)
        settings.preset = names.first
        for name in names.isEmpty ? [PresetFiles.defaultName] : names.map(\.value) where name != "none" {
            guard let bytes = PresetFiles.file(name) else { preconditionFailure("the preset '\(name)' has no file") }
            let source = SourceText(String(decoding: bytes, as: UTF8.self))
            let file = root.problems.addFile("preset \(name)", source)
            guard let node = try? YAMLReader.read(bytes, source)?.inFile(file) else {
                preconditionFailure("the preset '\(name)' is not valid YAML")
            }
            var preset = Section(node, path: "", problems: root.problems)
            mergeRules(&preset, into: &settings)
            preset.finish()
        }
        mergeRules(&root, into: &settings)
    }

    /// Reads `preset`, which is one name or a list of names, and returns the valid ones.
    private static func presetNames(_ root: inout Section) -> [Located<String>] {
        let names: [Located<String>]
        if let node = root.node("preset"), case .sequence(let items) = node.content {
            if items.isEmpty {
                root.problems.add(node.location, "preset", "the list is empty: name a preset, or write 'preset: none'")
            }
            names = items.compactMap { root.text(of: $0, key: "preset") }
        } else {
            names = root.nonEmpty("preset").map { [$0] } ?? []
        }
        let known = PresetFiles.names + ["none"]
        return names.filter { name in
            if known.contains(name.value) { return true }
            root.problems.add(
                name.location, "preset",
                "'\(name.value)' is not one of \(known.joined(separator: ", "))\(Spelling.hint(name.value, among: known))"
            )
            return false
        }
    }

    /// Merges one file's rules and declarations into `settings`. Each overrides any entry of the same name from an
    /// earlier file.
    private static func mergeRules(_ file: inout Section, into settings: inout Settings) {
        func merge<Item>(_ item: Item?, into items: inout [Item], name: (Item) -> Located<String>) {
            guard let item else { return }
            let new = name(item)
            let replaced = items.firstIndex {
                name($0).value == new.value && name($0).location.file != new.location.file
            }
            if let replaced { items[replaced] = item } else { items.append(item) }
        }
        for (index, node) in file.items("ladders").enumerated() {
            merge(ladder(node, "ladders[\(index)]", file.problems), into: &settings.ladders, name: \.name)
        }
        for (index, node) in file.items("warnings").enumerated() {
            merge(warning(node, "warnings[\(index)]", file.problems), into: &settings.warnings, name: \.name)
        }
        for (index, node) in file.items("tags").enumerated() {
            merge(tag(node, "tags[\(index)]", file.problems), into: &settings.tags, name: \.name)
        }
        mergeDeclarations(&file, into: &settings.schema)
    }
}
