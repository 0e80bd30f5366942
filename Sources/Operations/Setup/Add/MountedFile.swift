// Recognises a configuration that a container or a pod has been given, and that only its source can change.
import Glibc
import Settings
import TextIO

package struct MountedFile: Error, CustomStringConvertible {
    package let description: String

    /// Returns nil if no mount keeps the file from being replaced.
    package init?(_ givenPath: String) {
        let path = resolvedPath(givenPath) ?? givenPath
        var volume = statvfs()
        guard statvfs(path, &volume) == 0 else { return nil }
        if volume.f_flag & Self.readOnlyFlag != 0 {
            description =
                "\(givenPath) is mounted read-only, so nothing was changed: edit it at its source, such as the file of "
                + "its ConfigMap (docs/operate/kubernetes.md)"
        } else if let own = Self.mount(of: path), let folder = Self.mount(of: ConfigurationFiles.parent(of: path)),
            own != folder
        {
            description =
                "\(givenPath) is mounted as a single file, which cannot be replaced, so nothing was changed: mount its "
                + "folder instead, or edit it outside the container"
        } else {
            return nil
        }
    }

    /// `ST_RDONLY`, which Swift does not import.
    private static let readOnlyFlag: UInt = 1

    /// Returns the line with the mount's id. The device would not do, because a bind mount may be from the same disk.
    private static func mount(of path: String) -> Substring? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        defer { close(descriptor) }
        return Files.contents(of: "/proc/self/fdinfo/\(descriptor)")?.split(separator: "\n").first {
            $0.hasPrefix("mnt_id:")
        }
    }
}
