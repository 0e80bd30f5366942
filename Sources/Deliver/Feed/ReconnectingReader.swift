// Keeps a reader's connections between uses, and opens new ones after a failure.
import Worker

/// Any thread may use the reader, but only one at a time.
package final class ReconnectingReader: @unchecked Sendable {
    private let connect: @Sendable () throws(TransportFailure) -> any LogReader
    private var reader: (any LogReader)?

    package init(_ connect: @escaping @Sendable () throws(TransportFailure) -> any LogReader) { self.connect = connect }

    package func use<Value>(_ body: (any LogReader) throws(TransportFailure) -> Value) throws(TransportFailure) -> Value
    {
        let current = if let reader { reader } else { try connect() }
        reader = current
        current.serveCallbacks()
        do { return try body(current) } catch {
            reader.take()?.close()
            throw error
        }
    }
}
