// `rfmd serve --setup` prints one link, with which an owner creates the shop in a browser.
import Cockpit
import Config
import Disk
import Glibc
import HTTPServer
import Hosting
import Import
import Model
import Options
import Processes
import Reporting
import Settings
import Setup
import Telemetry
import TextIO

struct BrowserSetup: Sendable {
    private let configPath: String
    private let stem: String
    private let firstPort = ShopSetup.firstFreePort()

    /// Returns nil if the shop exists, or is to be set up in another way. A container repeats its command at every start.
    init?(_ invocation: Invocation) throws {
        let isAsked = invocation.flags.contains("setup")
        let saysMore = !invocation.operands.isEmpty || !invocation.givenOptions.isSubset(of: ["config", "setup"])
        if isAsked && saysMore {
            throw invocation.usageError("--setup asks for everything in the browser, so it takes only --config")
        }
        let isImageOrService = ListenAddress.listensOnAll || invocation.isForServeUnit && ProcessSetup.isSystemdService
        let hasOnlyZone = invocation.operands.isEmpty && invocation.givenOptions.isSubset(of: ["config", "zone"])
        guard isAsked || isImageOrService && hasOnlyZone, access(invocation.configPath, F_OK) != 0, errno == ENOENT
        else { return nil }
        (configPath, stem) = (invocation.configPath, try NewConfigurationFile(invocation.configPath).stem)
        guard let remains else { return }
        if !isAsked { return nil }
        throw invocation.failure(
            "\(remains) belongs to a shop, so this one offers no link: restore it with 'rfmd restore FILE', or use an "
                + "empty folder", code: ExitCode.configuration)
    }

    /// Something that a shop has left in the folder. Whoever has the link would become the owner of its customers.
    private var remains: String? {
        let folder = NewConfigurationFile.split(stem).folder
        let backups = (Files.names(inFolder: folder) ?? []).filter { $0.hasSuffix(".rfmbackup") }.map { folder + $0 }
        let filled = ["\(stem)-data", "\(stem)-backups"].filter {
            Files.names(inFolder: $0)?.contains { $0 != "." && $0 != ".." } == true
        }
        return ([configPath].filter { access($0, F_OK) == 0 } + filled + backups).first
    }

    /// Returns true once the shop exists, and false if rfmd is stopped before.
    func run(_ invocation: Invocation) throws -> Bool {
        let (host, page) = (ProcessHost(), SetupPage(create: create))
        host.onReload = { $0.respond("rfmd is waiting to be set up") }
        let listener = try listen(page, invocation)
        defer { withExtendedLifetime(listener) {} }
        // The link must reach the log of a service or a container, because nothing else can show it.
        printError(
            "To set up your shop, open this link within \(SetupPage.lifetimeMinutes) minutes. It works once:\n"
                + "  \(ListenAddress.browsable(listener.address))\(page.path)\n")
        host.notifier.status("waiting to be set up: the log has the link")
        host.notifier.ready()
        while !host.wait(milliseconds: 200) {
            host.notifier.watchdog()
            switch page.state {
            // The pause lets the response reach the browser before the listener closes.
            case .claimed: return !host.wait(milliseconds: 500)
            case .expired:
                throw invocation.failure(
                    "nobody has used the link in time: start rfmd again for a new one", code: ExitCode.configuration)
            case .waiting: continue
            }
        }
        return false
    }

    private func listen(_ page: SetupPage, _ invocation: Invocation) throws -> HTTPServer {
        let text = "127.0.0.1:\(firstPort + 1)"
        guard let address = ListenAddress(text) else { preconditionFailure("\(text) is no address") }
        do throws(HTTPFailure) {
            return try HTTPServer(at: address.published, .init(usesThreadPerConnection: true, acceptsPosts: true)) {
                page.handle($0)
            }
        } catch { throw invocation.failure("cannot listen on \(text): \(error.text)") }
    }

    @Sendable private func create(_ claim: SetupPage.Claim) throws(Problem) {
        let currency = claim.currency.uppercased()
        guard Currencies.exponent(currency) != nil else {
            throw Problem(code: .invalid, "expected a currency's code, such as EUR", field: "currency")
        }
        guard let zone = ImportInterview.zoneName(claim.zone) else {
            throw Problem(code: .invalid, "expected a time zone, such as Europe/Berlin", field: "zone")
        }
        if remains != nil { throw Problem(code: .failed, "a shop has appeared in this folder: start rfmd again") }
        var setup = ShopSetup(currency: currency, zone: zone, schema: .usual, stem: stem, firstPort: firstPort)
        setup.hostName = claim.hostName
        try Problem.ifFailing {
            try NewConfigurationFile(configPath).write(setup.text, .silent)
            do { try addOwner(claim) } catch {
                unlink(configPath)
                throw error
            }
        }
    }

    private func addOwner(_ claim: SetupPage.Claim) throws {
        let folder = try Configuration.load(configPath, usesTopics: false).settings.cockpit.folder.value
        guard Folder.create(folder, mode: 0o700) else {
            throw TextFailure(text: "cannot create \(folder): \(String(cString: strerror(errno)))")
        }
        do { try UserStore("\(folder)/people").set(claim.name, password: claim.password, role: .owner) } catch {
            rmdir(folder)
            throw error
        }
    }
}
