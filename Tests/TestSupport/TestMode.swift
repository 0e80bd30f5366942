// Selects how much work a test does: least in `make test`, more in `make test-all`, and most in `make long`.
import Foundation

package enum TestMode {
    package static let isQuick = ProcessInfo.processInfo.environment["RFMD_TEST_QUICK"] == "1"
    package static let isLong = ProcessInfo.processInfo.environment["RFMD_TEST_LONG"] == "1"
    /// True if the binary under test is the release build, as in `make test-release` and `make long`.
    package static let isRelease = ProcessInfo.processInfo.environment["RFMD_TEST_RELEASE"] == "1"

    package static func choose<Value>(quick: Value? = nil, short: Value, long: Value) -> Value {
        isLong ? long : isQuick ? quick ?? short : short
    }
}
