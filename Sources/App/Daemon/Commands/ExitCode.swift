// The exit codes. Those that users and service managers need to distinguish follow sysexits.h.

enum ExitCode {
    static let success: Int32 = 0
    static let failure: Int32 = 1
    static let usage: Int32 = 64
    static let configuration: Int32 = 78
}
