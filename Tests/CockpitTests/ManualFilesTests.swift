// Tests where the cockpit finds the rendered manual, and that it serves those files and no others.
import Foundation
import HTTPServer
import TestSupport
import Testing

@testable import Cockpit

@Suite struct ManualFilesTests {
    private func withManual(_ body: (ManualFiles) -> Void) throws {
        let prefix = try TemporaryFolder()
        try FileManager.default.createDirectory(
            at: prefix.url("share/rfmd/manual/zh"), withIntermediateDirectories: true)
        for name in ["index.html", "zh/index.html", "zh/shop.html", "view.png", "orders.py", ".hidden"] {
            _ = try prefix.write(name, to: "share/rfmd/manual/\(name)")
        }
        let outside = try prefix.write("outside", to: "share/rfmd/outside.html")
        try FileManager.default.createSymbolicLink(
            atPath: prefix.url("share/rfmd/manual/link.html").path, withDestinationPath: outside)
        let manual = ManualFiles(executable: prefix.url("bin/rfmd").path)
        withExtendedLifetime(prefix) { body(manual) }
    }

    private func text(_ response: HTTPResponse) -> String {
        guard case .whole(let bytes) = response.body else { return "" }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func header(_ name: String, of response: HTTPResponse) -> String {
        response.headers.first(where: { $0.name == name })?.value ?? ""
    }

    @Test func theManualIsFoundRelativeToTheExecutable() {
        let folders: [String: String] = [
            "/usr/bin/rfmd": "/usr/share/rfmd/manual",
            "/src/.build/x86_64-unknown-linux-gnu/debug/rfmd": "/src/.build/manual",
            "/src/.build/optimised/x86_64-unknown-linux-gnu/debug/rfmd": "/src/.build/manual",
            "/src/.build/prefix/bin/rfmd": "/src/.build/prefix/share/rfmd/manual",
        ]
        for (executable, folder) in folders { #expect(ManualFiles.folder(ofExecutable: executable) == folder) }
    }

    @Test func pagesHaveTheirTypeAndTheCockpitsPolicy() throws {
        try withManual { manual in
            let page = manual.response(to: "/manual/zh/shop.html")
            #expect(text(page) == "zh/shop.html")
            #expect(page.type == "text/html; charset=utf-8")
            #expect(header("Content-Security-Policy", of: page).hasPrefix("default-src 'self';"))
            #expect(text(manual.response(to: "/manual/")) == "index.html")
            #expect(manual.response(to: "/manual/view.png").type == "image/png")
            #expect(manual.response(to: "/manual/orders.py").type == "text/plain; charset=utf-8")
        }
    }

    @Test func aFolderWithoutItsSlashIsRedirectedRelatively() throws {
        #expect(ManualFiles.handles("/manual"))
        #expect(!ManualFiles.handles("/manual.js"))
        try withManual { manual in
            #expect(header("Location", of: manual.response(to: "/manual")) == "manual/")
            #expect(header("Location", of: manual.response(to: "/manual/zh")) == "zh/")
        }
    }

    @Test func onlyTheManualsOwnFilesAreServed() throws {
        try withManual { manual in
            for name in ["../outside.html", "zh/../index.html", "link.html", ".hidden", "index.html\0", "none.html"] {
                let response = manual.response(to: "/manual/\(name)")
                #expect(response.status == 404, "\(name)")
            }
        }
    }

    @Test func aMissingManualSaysHowToGetIt() {
        let response = ManualFiles(executable: "/nowhere/bin/rfmd").response(to: "/manual/")
        #expect(response.status == 404)
        #expect(text(response).contains("run 'make manual'"))
    }
}
