// The entry point of the test program. Without this file, the package manager would index every module in search of
// XCTest cases. There are none, and indexing makes the build a fifth slower.
import Testing

@main enum TestProgram {
    static func main() async { await Testing.__swiftPMEntryPoint() as Never }
}
