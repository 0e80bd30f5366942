// The exit codes. Where users and service managers need to tell failures apart, the values follow sysexits.h.

enum ExitCode {
    static let success: Int32 = 0
    static let failure: Int32 = 1
    static let usage: Int32 = 64
    static let configuration: Int32 = 78
}
