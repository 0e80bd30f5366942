// Builds a C library that a test loads into rfmd with `LD_PRELOAD`, or into librdkafka as a plugin.
import Foundation
import Synchronization

/// A shared library that is built on first use with the Swift toolchain's C compiler. The file is deleted when this
/// object is released.
package final class PreloadLibrary: Sendable {
    private let source: String
    private let libraries: [String]
    private let built = Mutex<(folder: TemporaryFolder, path: String)?>(nil)

    /// `source` is relative to the repository root. `libraries` are passed to the linker unchanged.
    package init(_ source: String, libraries: [String] = []) {
        self.source = source
        self.libraries = libraries
    }

    package func path() throws -> String {
        try built.withLock { built in
            if let built { return built.path }
            let folder = try TemporaryFolder()
            let path = folder.url("preload.so").path
            let compiled = try Command.run(
                "clang",
                ["-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-Werror", "-o", path]
                    + [Repository.root.appending(path: source).path] + libraries)
            guard compiled.status == 0 else {
                throw UnmetExpectation("cannot compile \(source): \(compiled.errorText)")
            }
            built = (folder, path)
            return path
        }
    }
}
