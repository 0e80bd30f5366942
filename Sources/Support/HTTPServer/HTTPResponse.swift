// An HTTP response, whose body is either complete or streamed in parts that are produced on demand.
import CMicroHTTPD
import Disk
import Glibc

package struct HTTPResponse: Sendable {
    package enum Body: Sendable {
        case whole([UInt8])
        /// A streamed body. One thread calls the function repeatedly, until it returns `end` or `aborted`.
        case parts(@Sendable () -> Part)
    }

    package enum Part: Sendable {
        /// The next bytes of the body. The array must not be empty.
        case bytes([UInt8])
        case end
        /// Aborts the response, so that the client can tell that the body is incomplete.
        case aborted
    }

    package var status: UInt32
    package var type: String
    package var body: Body
    package var headers: [(name: String, value: String)]

    package init(
        _ status: UInt32, _ body: Body, type: String, headers: [(name: String, value: String)] = []
    ) {
        (self.status, self.body, self.type, self.headers) = (status, body, type, headers)
    }

    package init(
        _ status: UInt32, _ text: String, type: String = "text/plain; charset=utf-8",
        headers: [(name: String, value: String)] = []
    ) {
        self.init(status, .whole(Array(text.utf8)), type: type, headers: headers)
    }

    /// The state of a streamed body, including the unsent remainder of the current part.
    private final class PartStream {
        let next: @Sendable () -> Part
        var rest: ArraySlice<UInt8> = []

        init(_ next: @escaping @Sendable () -> Part) { self.next = next }
    }

    /// Queues the response. Without chunked encoding, a client cannot tell the end of a streamed body from a broken
    /// connection. In that case, the body is buffered first and sent with a `Content-Length` header.
    func send(to connection: OpaquePointer, allowsChunks: Bool = true) -> MHD_Result {
        guard !allowsChunks, case .parts(let next) = body else { return queue(response(), on: connection) }
        do throws(HTTPFailure) { return queue(try HTTPResponse.spool(next), on: connection) } catch {
            return HTTPResponse(503, "\(error.text)\n").send(to: connection)
        }
    }

    /// Buffers a streamed body in an unnamed temporary file, because the body may be too large for memory.
    private static func spool(_ next: () -> Part) throws(HTTPFailure) -> OpaquePointer? {
        func fileFailure() -> HTTPFailure {
            let reason = String(cString: strerror(errno))
            return HTTPFailure(
                text: "cannot buffer the response for HTTP/1.0 in \(TemporaryStorage.folder): \(reason); use HTTP/1.1"
            )
        }
        guard let file = TemporaryStorage.openFile() else { throw fileFailure() }
        defer { fclose(file) }
        while true {
            switch next() {
            case .bytes(let bytes):
                if fwrite(bytes, 1, bytes.count, file) != bytes.count { throw fileFailure() }
            case .aborted: throw HTTPFailure(text: "the response could not be completed: try again")
            case .end:
                // libmicrohttpd closes this descriptor together with the response.
                let descriptor = fflush(file) == 0 ? dup(fileno(file)) : -1
                if descriptor < 0 { throw fileFailure() }
                return MHD_create_response_from_fd64(UInt64(ftell(file)), descriptor)
            }
        }
    }

    private func queue(_ response: OpaquePointer?, on connection: OpaquePointer) -> MHD_Result {
        guard let response else { return .NO }
        defer { MHD_destroy_response(response) }
        var all = [(name: "Content-Type", value: type), ("X-Content-Type-Options", "nosniff")] + headers
        if !headers.contains(where: { $0.name == "Cache-Control" }) { all.append(("Cache-Control", "no-store")) }
        for (name, value) in all { _ = MHD_add_response_header(response, name, value) }
        return MHD_queue_response(connection, status, response)
    }

    // MHD_CONTENT_READER_END_OF_STREAM and MHD_CONTENT_READER_END_WITH_ERROR. Swift cannot import these macros, because
    // they contain casts.
    private static let endOfStream = -1
    private static let endWithError = -2

    private func response() -> OpaquePointer? {
        switch body {
        case .whole(let bytes):
            return bytes.withUnsafeBytes {
                MHD_create_response_from_buffer(
                    $0.count, UnsafeMutableRawPointer(mutating: $0.baseAddress), .RESPMEM_MUST_COPY)
            }
        case .parts(let next):
            let reader: MHD_ContentReaderCallback = { parts, _, buffer, capacity in
                guard let parts, let buffer else { return HTTPResponse.endWithError }
                let stream = Unmanaged<PartStream>.fromOpaque(parts).takeUnretainedValue()
                if stream.rest.isEmpty {
                    switch stream.next() {
                    case .bytes(let bytes): stream.rest = bytes[...]
                    case .end: return HTTPResponse.endOfStream
                    case .aborted: return HTTPResponse.endWithError
                    }
                }
                let chunk = stream.rest.prefix(capacity)
                chunk.withUnsafeBytes {
                    if let from = $0.baseAddress {
                        UnsafeMutableRawPointer(buffer).copyMemory(from: from, byteCount: $0.count)
                    }
                }
                stream.rest = stream.rest.dropFirst(chunk.count)
                return chunk.count
            }
            return MHD_create_response_from_callback(
                UInt64.max, 64 << 10, reader, Unmanaged.passRetained(PartStream(next)).toOpaque(),
                { parts in if let parts { Unmanaged<PartStream>.fromOpaque(parts).release() } })
        }
    }
}
