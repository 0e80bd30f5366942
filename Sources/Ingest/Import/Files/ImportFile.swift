// The port to a file: its bytes, from any place of it, as often as they are needed.

package protocol ImportFile: AnyObject {
    /// As the user named it.
    var name: String { get }
    var size: Int { get }
    /// Fills as much as there is; 0 at the end.
    func read(at offset: Int, into room: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int
}

extension ImportFile {
    /// Without its folders.
    var shortName: String { String(name.split(separator: "/").last ?? "") }

    func beginning(_ count: Int) throws(Refusal) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: min(count, size))
        var filled = 0
        while filled < bytes.count {
            var result: Result<Int, Refusal> = .success(0)
            bytes.withUnsafeMutableBytes { room in
                let rest = UnsafeMutableRawBufferPointer(rebasing: room[filled...])
                do throws(Refusal) { result = .success(try read(at: filled, into: rest)) } catch {
                    result = .failure(error)
                }
            }
            let count = try result.get()
            if count == 0 { break }
            filled += count
        }
        return Array(bytes[..<filled])
    }
}
