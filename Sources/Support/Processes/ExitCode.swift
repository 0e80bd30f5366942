// The exit codes. Where users and service managers need to tell failures apart, the values follow sysexits.h.

package enum ExitCode {
    package static let success: Int32 = 0
    package static let failure: Int32 = 1
    package static let usage: Int32 = 64
    package static let configuration: Int32 = 78
}
