// Checks the layers and the imports of the targets, and that docs/development/architecture.md matches them and the
// names in Sources.
import TestSupport
import Testing

@Suite struct ImportTests {
    private struct Library {
        var layer: String
        var dependencies: Set<String>
    }

    private let libraries: [String: Library]

    /// These reach the system only through their callers, their ports or a C library of their own.
    private static let withoutSystem: Set = [
        "Model", "Rules", "Engine", "Codec", "Intake", "Registry", "Backup", "Assets",
    ]
    /// A target may import from its own layer and from those before it.
    private static let layers = [
        "Core", "Support", "Ingest", "Runtime", "Deliver", "Insight", "Config", "Operations", "Services", "Tools",
        "CLI",
    ]

    init() throws {
        let matches = try Repository.text("Package.swift").matches(of: /library\(\s*"(\w+)\/(\w+)",\s*\[([^\]]*)\]/)
        libraries = matches.reduce(into: [:]) { result, match in
            let names = match.3.matches(of: /\w+/).map { String($0.0) }
            result[String(match.2)] = Library(layer: String(match.1), dependencies: Set(names))
        }
        try #require(libraries.count > 10)
    }

    @Test func theArchitecturePageNamesEveryTargetInItsLayer() throws {
        let rows = try Repository.text("docs/development/architecture.md").matches(of: /(?m)^\| (\w+\/\w+) \|/)
        #expect(Set(rows.map { String($0.1) }) == Set(libraries.map { "\($1.layer)/\($0)" }))
    }

    @Test func noTargetDependsOnAHigherLayer() throws {
        func rank(_ library: Library) throws -> Int {
            try #require(Self.layers.firstIndex(of: library.layer))
        }
        for (target, library) in libraries {
            for (name, other) in libraries where library.dependencies.contains(name) {
                #expect(try rank(other) <= rank(library), "\(target) must not depend on \(name)")
            }
        }
    }

    @Test func fileImportsMatchThePackage() throws {
        for (target, library) in libraries {
            let system = Self.withoutSystem.contains(target) ? [] : ["Glibc", "Synchronization"]
            var used: Set<String> = []
            for path in try Repository.sources(of: target) {
                for match in try Repository.text(path).matches(
                    of: /(?m)^\s*(?:@\w+ |package |internal |private )?import (\w+)/)
                {
                    let name = String(match.1)
                    used.insert(name)
                    #expect(
                        library.dependencies.contains(name) || system.contains(name), "\(path) must not import \(name)")
                }
            }
            #expect(library.dependencies.subtracting(used) == [], "\(target) has unused dependencies")
        }
    }

    /// An operation returns its messages, or passes them to the `Reporter` that the command supplies.
    @Test func noOperationWritesToTheTerminal() throws {
        let printing = /\Wprint(?:Out|Error|\()|\WProgressLine\(|\.(?:standard|error)\(\)|\.terminal\W|STD(?:OUT|ERR)_/
        for path in try Repository.files("Sources/Operations", suffixes: [".swift"]) {
            let found = try Repository.text(path).matches(of: printing).map { String($0.output) }
            #expect(found.isEmpty, "\(path) must leave printing to the command")
        }
    }

    /// Each target compiles in one process, so the largest ones decide how long a build takes.
    @Test func noTargetIsTooLarge() throws {
        for target in libraries.keys {
            let lines = try Repository.sources(of: target).map { try Repository.text($0).utf8.count { $0 == 0x0A } }
            #expect(lines.reduce(0, +) <= 15_000, "split \(target)")
        }
    }
}

@Suite struct ArchitectureTests {
    /// Checks that every type, function and file mentioned in docs/development/architecture.md exists in the sources.
    @Test func everyMentionedNameExists() throws {
        let paths = try Repository.files("Sources", suffixes: [".swift"])
        let files = Set(paths.map { String($0.dropFirst("Sources/".count).dropLast(".swift".count)) })
        var words: Set<Substring> = []
        for path in paths {
            words.formUnion(try Repository.text(path).split { !($0.isLetter || $0.isNumber || $0 == "_") })
        }
        var count = 0
        for match in try Repository.text("docs/development/architecture.md").matches(of: /`([A-Za-z][^`\n]*)`/) {
            let span = match.1
            if files.contains(where: { $0 == span || $0.hasSuffix("/\(span)") }) { continue }
            for word in span.split(whereSeparator: { !($0.isLetter || $0.isNumber || $0 == "_") }) {
                count += 1
                let isFolder = files.contains { "/\($0)".contains("/\(word)/") }
                let isFile = files.contains { $0.hasSuffix("/\(word)") || $0.hasSuffix("+\(word)") }
                #expect(
                    words.contains(word) || isFolder || isFile || word == "swift",
                    "docs/development/architecture.md mentions the unknown name \(span)")
            }
        }
        #expect(count > 60)
    }
}
