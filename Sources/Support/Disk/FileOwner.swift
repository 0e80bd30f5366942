// Keeps a command that runs as root from leaving files that the service cannot use.
import Glibc

package enum FileOwner {
    /// Gives a file that root has made to the owner of its folder.
    package static func handOver(_ path: String, in folder: String) {
        var owner = stat()
        if geteuid() == 0, stat(folder, &owner) == 0, owner.st_uid != 0 { lchown(path, owner.st_uid, owner.st_gid) }
    }
}
