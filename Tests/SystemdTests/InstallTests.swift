// Checks that `make install` puts every file in the right place under `DESTDIR`, and keeps an existing configuration.
import Foundation
import TestSupport
import Testing

@Suite struct InstallTests {
    /// Runs make with a rendered manual of one page.
    private func make(_ arguments: String...) throws -> Command {
        let manual = try TemporaryFolder()
        defer { withExtendedLifetime(manual) {} }
        _ = try manual.write("", to: "index.html")
        let options = ["-C", Repository.root.path, "--no-print-directory", "MANUAL=\(manual.url.path)"]
        return try Command.run("make", options + arguments)
    }

    /// Returns the paths of the files under a folder, with their permissions.
    private func files(_ folder: URL) throws -> [String: Int] {
        var found: [String: Int] = [:]
        for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path) {
            let attributes = try FileManager.default.attributesOfItem(atPath: folder.appendingPathComponent(path).path)
            guard attributes[.type] as? FileAttributeType == .typeRegular else { continue }
            found[path] = attributes[.posixPermissions] as? Int
        }
        return found
    }

    #if SLOW_TESTS
    @Test func installAndUninstallCoverEveryFile() throws {
        let folder = try TemporaryFolder()
        let binary = try Repository.binary()
        let result = try make("install", "DESTDIR=\(folder.url.path)", "PREFIX=/opt/rfmd", "BINARY=\(binary)")
        #expect(result.status == 0, "\(result.errorText)")
        let installed = try files(folder.url)
        #expect(
            installed == [
                "opt/rfmd/bin/rfmd": 0o755, "opt/rfmd/lib/systemd/system/rfmd.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-cockpit.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-deliver.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-receive.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-serve.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-list@.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-list@.timer": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-fit.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-fit.timer": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-backup.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-backup.timer": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-report.service": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd-report.timer": 0o644,
                "opt/rfmd/lib/systemd/system/rfmd.service.d/credentials.conf": 0o644,
                "opt/rfmd/share/rfmd/rfmd.rules.yml": 0o644, "opt/rfmd/share/rfmd/rfmd.json": 0o644,
                "opt/rfmd/share/rfmd/rfmd.schema.json": 0o644, "opt/rfmd/share/rfmd/manual/index.html": 0o644,
                "opt/rfmd/lib/sysusers.d/rfmd.conf": 0o644, "opt/rfmd/share/man/man8/rfmd.8": 0o644,
                "opt/rfmd/share/bash-completion/completions/rfmd": 0o644,
                "opt/rfmd/share/zsh/site-functions/_rfmd": 0o644,
                "opt/rfmd/share/fish/vendor_completions.d/rfmd.fish": 0o644, "etc/rfmd/rfmd.yaml": 0o644,
            ])
        let unit = try String(
            contentsOf: folder.url("opt/rfmd/lib/systemd/system/rfmd.service"), encoding: .utf8)
        #expect(unit.contains("\nExecStart=/opt/rfmd/bin/rfmd run") && !unit.contains("/usr/bin/rfmd"))
        let manual = try String(contentsOf: folder.url("opt/rfmd/share/man/man8/rfmd.8"), encoding: .utf8)
        #expect(manual == (try Command.run(binary, ["man"]).outputText))
        let version = try Command.run(folder.url("opt/rfmd/bin/rfmd").path, ["version"])
        #expect(version.outputText.hasPrefix("rfmd "))

        #expect(try make("uninstall", "DESTDIR=\(folder.url.path)", "PREFIX=/opt/rfmd").status == 0)
        #expect(Array(try files(folder.url).keys) == ["etc/rfmd/rfmd.yaml"], "uninstalling must keep the configuration")
        #expect(!FileManager.default.fileExists(atPath: folder.url("opt/rfmd/lib/systemd/system/rfmd.service.d").path))
    }
    #endif

    @Test func existingConfigurationIsKept() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("etc/rfmd")
        try FileManager.default.createDirectory(at: path, withIntermediateDirectories: true)
        try Data("mine\n".utf8).write(to: path.appendingPathComponent("rfmd.yaml"))
        let result = try make("install", "DESTDIR=\(folder.url.path)", "BINARY=\(try Repository.binary())")
        #expect(result.status == 0, "\(result.errorText)")
        #expect(try String(contentsOf: path.appendingPathComponent("rfmd.yaml"), encoding: .utf8) == "mine\n")
    }

    @Test func installWithoutABinarySuggestsBuilding() throws {
        let folder = try TemporaryFolder()
        let result = try make("install", "DESTDIR=\(folder.url.path)", "BINARY=/nowhere/rfmd")
        #expect(result.status != 0 && result.errorText.contains("run 'make build' first"))
        #expect(try files(folder.url).isEmpty)
    }

    /// Simulates an unprivileged user on a machine without sudo.
    @Test func depsWithoutSudoListsTheMissingPackages() throws {
        let folder = try TemporaryFolder()
        for (name, script) in [("id", "echo 1000"), ("dpkg-query", "exit 1")] {
            let path = try folder.write("#!/bin/sh\n\(script)\n", to: name)
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
        }
        for tool in ["grep", "make", "bash", "sh"] {
            let toolPath = try Command.run("/usr/bin/env", ["which", tool]).outputText.dropLast()
            try FileManager.default.createSymbolicLink(
                atPath: folder.url(tool).path, withDestinationPath: String(toolPath))
        }
        let result = try Command.run(
            "/usr/bin/env", ["PATH=\(folder.url.path)", "make", "-C", Repository.root.path, "deps"])
        #expect(result.status != 0)
        #expect(result.errorText.contains("there is no sudo to install them. As root: apt-get install librdkafka-dev"))
    }
}
