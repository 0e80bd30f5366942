// Checks that the generated pages of docs/reference are up to date.
import Foundation
import TestSupport
import Testing

@Suite struct ReferenceTests {
    @Test func noGeneratedPageIsStale() throws {
        let generator = Repository.root.appending(path: "scripts/docgen/reference.py").path
        let run = try Command.run("python3", ["-B", generator, "--check", try Repository.binary()])
        #expect(run.status == 0, "run `make reference`: \(run.errorText)")
    }
}
