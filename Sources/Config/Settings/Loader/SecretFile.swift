// Reads the configuration's secrets from files that only their owner can read, or from systemd credentials.
import Glibc
import Model

/// Specifies which secrets to read. Skipped secrets have no value.
package enum SecretReading: Sendable {
    case all
    /// Reads secret files, and reads systemd credentials only if the process has any. Only the service gets
    /// credentials, whereas `rfmd validate` is run by a user.
    case available
    /// Reads only the secrets in `kafka.properties`.
    case kafka
    /// Reads no secrets. This is for commands that do not connect to a broker.
    case none
}

enum SecretFile {
    /// Returns the contents of a secret file without the trailing newline. The file's group may read it if
    /// `isGroupTrusted`, or if the mode is 440. That is how Kubernetes passes a Secret, and no umask gives it by accident.
    static func read(_ path: String, for origin: TextOrigin, isGroupTrusted: Bool = false) throws(TextFailure) -> String
    {
        try origin.requireAccess(to: "the file '\(path)'")
        // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            throw TextFailure(text: "cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size <= Limits.secretBytes
        else {
            throw TextFailure(text: "'\(path)' is not a regular file of at most \(Limits.secretBytes) bytes")
        }
        let forbiddenBits: mode_t = isGroupTrusted || status.st_mode & 0o777 == 0o440 ? 0o037 : 0o077
        guard status.st_mode & forbiddenBits == 0 else {
            throw TextFailure(
                text:
                    "'\(path)' is accessible to other users: restrict it with chmod 600, or in a pod with defaultMode: 0440"
            )
        }
        var bytes = try content(descriptor, path)
        if bytes.last == 0x0A { bytes.removeLast() }
        if bytes.last == 0x0D { bytes.removeLast() }
        if bytes.isEmpty { throw TextFailure(text: "'\(path)' is empty") }
        guard let text = String(validating: bytes, as: UTF8.self), !bytes.contains(0) else {
            throw TextFailure(text: "'\(path)' is not UTF-8 text")
        }
        return text
    }

    private static func content(_ descriptor: Int32, _ path: String) throws(TextFailure) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Limits.secretBytes + 1)
        var count = 0
        while count < bytes.count {
            let bytesRead = bytes[count...].withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if bytesRead == 0 { break }
            if bytesRead > 0 {
                count += bytesRead
            } else if errno != EINTR {
                throw TextFailure(text: "cannot read '\(path)': \(String(cString: strerror(errno)))")
            }
        }
        if count > Limits.secretBytes {
            throw TextFailure(text: "'\(path)' is not a regular file of at most \(Limits.secretBytes) bytes")
        }
        return Array(bytes[..<count])
    }

    static var credentialsDirectory: String? { getenv("CREDENTIALS_DIRECTORY").map { String(cString: $0) } }

    static var hasCredentials: Bool { credentialsDirectory != nil }

    static func credential(_ name: String, for origin: TextOrigin) throws(TextFailure) -> String {
        try origin.requireAccess(to: "the credential '\(name)'")
        guard !name.contains("/"), let folder = credentialsDirectory else {
            throw TextFailure(
                text:
                    "there is no credential '\(name)': run rfmd under systemd with LoadCredential=\(name):…, or set CREDENTIALS_DIRECTORY "
                    + "to a folder that contains the file '\(name)'")
        }
        // Since version 254, systemd gives the service's user access through an ACL, which shows up as group read
        // permission.
        return try read("\(folder)/\(name)", for: origin, isGroupTrusted: true)
    }
}
