// Tests that only the operator's text can reach the machine, whichever key names a variable, a file or a credential.
import Foundation
import Model
import TestSupport
import Testing

@testable import Settings

@Suite struct TextOriginTests {
    private let folder: TemporaryFolder
    private let path: String

    init() throws {
        folder = try TemporaryFolder()
        path = try folder.write("hidden", to: "secret")
        chmod(path, 0o600)
    }

    private func deferredSecret(_ origin: TextOrigin) throws -> DeferredSecret {
        let text = "{ file: \(path) }"
        let node = try #require(try YAMLReader.read(Array(text.utf8), SourceText(text), from: origin))
        return try #require(DeferredSecret(node, key: "url", Problems()))
    }

    @Test func theOperatorsTextReadsFiles() throws {
        #expect(try SettingsLoader.contents(of: path, for: .operatorFile) == Array("hidden".utf8))
        #expect(try SecretFile.read(path, for: .operatorFile) == "hidden")
        #expect(try deferredSecret(.operatorFile).read() == "hidden")
    }

    /// A request's keys that name files are skipped, so no route shows that these functions would refuse it as well.
    @Test(arguments: [TextOrigin.request, .verbatim])
    func noOtherTextDoes(origin: TextOrigin) throws {
        let deferred = try deferredSecret(origin)
        let refusals = [
            #expect(throws: TextFailure.self) { try SettingsLoader.contents(of: path, for: origin) }?.text,
            #expect(throws: TextFailure.self) { try SecretFile.read(path, for: origin) }?.text,
            #expect(throws: TextFailure.self) { try SecretFile.credential("secret", for: origin) }?.text,
            #expect(throws: DeferredSecret.Failure.self) { try deferred.read() }?.message,
        ]
        for refusal in refusals { #expect(refusal?.hasPrefix("only the operator's file can read ") == true) }
    }

    /// The C library is the loader's only way to the machine. Each of these files asks for the text's origin first.
    @Test func onlyTheGuardedFilesImportTheCLibrary() throws {
        let root = Repository.root.appending(path: "Sources/Config/Settings")
        let importers = try FileManager.default.subpathsOfDirectory(atPath: root.path).filter { name in
            guard name.hasSuffix(".swift") else { return false }
            return try String(contentsOf: root.appending(path: name), encoding: .utf8).contains("import Glibc")
        }
        let guarded = [
            "Loader/DeferredSecret.swift", "Loader/SecretFile.swift", "Loader/SettingsLoader.swift",
            "YAML/Environment.swift",
        ]
        #expect(importers.sorted() == guarded)
    }
}
