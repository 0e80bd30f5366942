// Takes a loopback port from the system, for a test that must know the port before the server starts.
import Foundation

/// Returns a port of 127.0.0.1 that the system gives to nobody else until this process ends, even while the server
/// restarts. A socket stays bound to the port but never listens, so connections are refused until a server does.
/// The server must set `SO_REUSEADDR`, as rfmd, Kafka and PgBouncer do.
package func reservePort() throws -> Int {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    var isOn: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = inet_addr("127.0.0.1")
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isBound = withUnsafeMutablePointer(to: &address) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
        }
    }
    guard isBound else { throw UnmetExpectation("cannot reserve a loopback port: errno \(errno)") }
    return Int(UInt16(bigEndian: address.sin_port))
}
