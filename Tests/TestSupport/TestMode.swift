// Selects how much work a test does. Short mode runs on every push. Use long mode (`make long`) after changing the
// code that the test covers.
import Foundation

package enum TestMode {
    package static let isLong = ProcessInfo.processInfo.environment["RFMD_TEST_LONG"] == "1"
    /// True if the binary under test is the fully optimised build, as in `make test-release` and `make long`.
    package static let isRelease = ProcessInfo.processInfo.environment["RFMD_TEST_RELEASE"] == "1"

    package static func choose<Value>(short: Value, long: Value) -> Value { isLong ? long : short }
}
