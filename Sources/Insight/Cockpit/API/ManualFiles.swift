// Serves the rendered manual below /manual/, from the folder that `make manual` or `make install` has filled.
import Glibc
import HTTPServer
import TextIO

/// The folder is listed once, and a request is only looked up in that list. So no request can name any other file.
struct ManualFiles: Sendable {
    static let installed = ManualFiles(executable: Files.executable)

    private static let root = "/manual/"
    private static let advice = """
        The manual is not installed beside this rfmd. The Debian package and the container image include it.
        In a checkout, run 'make manual'. If you installed rfmd from there, also run 'make install'. Then restart rfmd.
        The same pages are in the checkout's folder docs.

        """

    /// Maps the path of a request to the path of a file.
    private var files: [String: String] = [:]

    init(executable: String) {
        add(folder: ManualFiles.folder(ofExecutable: executable), at: ManualFiles.root)
    }

    /// Returns .build/manual for a build in a checkout, and PREFIX/share/rfmd/manual for PREFIX/bin/rfmd.
    static func folder(ofExecutable path: String) -> String {
        let parents: [String] = path.split(separator: "/").dropLast().map { "/\($0)" }
        if parents.last != "/bin", let build = parents.lastIndex(of: "/.build") {
            return parents[...build].joined() + "/manual"
        }
        return Files.sharedFolder(ofExecutable: path) + "/manual"
    }

    /// Leaves out hidden files and symbolic links.
    private mutating func add(folder: String, at address: String) {
        let names: [String] = Files.names(inFolder: folder) ?? []
        for name in names where !name.hasPrefix(".") {
            let path = "\(folder)/\(name)"
            var status = stat()
            guard lstat(path, &status) == 0 else { continue }
            let kind = status.st_mode & S_IFMT
            if kind == S_IFDIR { add(folder: path, at: "\(address)\(name)/") }
            if kind == S_IFREG { files[address + name] = path }
        }
    }

    static func handles(_ path: String) -> Bool { "\(path)/".hasPrefix(root) }

    func response(to path: String) -> HTTPResponse {
        var headers = PageFiles.headers
        if files.isEmpty { return HTTPResponse(404, ManualFiles.advice, headers: headers) }
        if files["\(path)/index.html"] != nil {
            // The location is relative, because a proxy may serve the cockpit under a sub-path.
            headers.append((name: "Location", value: "\(lastComponent(ofPath: path))/"))
            return HTTPResponse(302, "", headers: headers)
        }
        let address = path.hasSuffix("/") ? "\(path)index.html" : path
        guard let file = files[address], let bytes = Files.bytes(of: file) else {
            return HTTPResponse(404, "The manual has no such page.\n", headers: headers)
        }
        let type = PageFiles.contentType(of: address) ?? "text/plain; charset=utf-8"
        return HTTPResponse(200, .whole(bytes), type: type, headers: headers)
    }
}
