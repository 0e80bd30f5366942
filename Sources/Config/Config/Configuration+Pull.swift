// Checks the `pull` section, and converts it into the plans that the daemon's pollers follow. Loading a configuration
// reads no secret of a pull, so one that is unreadable is a problem in the health, and stops no service.
import Codec
import Intake
import Model
import Pull
import SQLClient
import Settings
import Threads
import Webhooks

package struct PullPlan: Sendable {
    package let settings: PullSettings
    package let mapping: SourceMapping
    /// Identifies the address or the query. When it changes, the history is fetched again.
    package let fingerprint: UInt64
    /// Identifies the input's own mapping. When it changes, the unchanged orders are written again too.
    package let mappingDigest: UInt64
    /// The files of the pull have this path with their own endings.
    package let fileStem: String
    /// Reads the secrets at each call, so a corrected file needs no reload. It does not connect.
    package let makeSource: @Sendable (Cancellation) throws(PullFailure) -> any PullSource
}

extension Configuration {
    /// Returns the zones that the pulls name, by topic. Loading one changes the zone of the whole process for a moment,
    /// so a poller's thread must not do that.
    static func checkPulls(_ settings: Settings, _ sources: [SourceMapping], _ problems: Problems) -> [String:
        ZoneTable]
    {
        var zones: [String: ZoneTable] = [:]
        for pull in settings.pulls {
            if settings.time.usesEventClock { problems.add(at: pull.kind, "a pull needs 'time.clock: wall'") }
            if let problem = inputProblem(of: pull, settings.inputs, sources) { problems.add(at: pull.topic, problem) }
            switch pull.source {
            case .woocommerce(let shop):
                if WooCommerceAPI.address(shop.url.value) == nil {
                    problems.add(at: shop.url, WooCommerceAPI.expectation)
                }
            case .sql(let database):
                let input = settings.inputs.first { $0.topic.value == pull.topic.value }?.intake
                // The input reports its own unknown zone.
                zones[pull.topic.value] =
                    database.zone.flatMap { ZoneLoader.load($0, orReport: problems.add) }
                    ?? (input?.inlineMapping.zone ?? input?.format?.zone).flatMap { ZoneLoader.load($0.value) }
            }
        }
        return zones
    }

    private static func inputProblem(of pull: PullSettings, _ inputs: [InputSettings], _ sources: [SourceMapping])
        -> String?
    {
        let topic = pull.topic.value
        if let format = inputs.first(where: { $0.topic.value == topic })?.intake?.formatName {
            // The input's own problems have been reported.
            guard sources.contains(where: { $0.topic == topic }) else { return nil }
            let expected = if case .sql = pull.source { "sql" } else { "woocommerce" }
            if format != expected && BuiltInFormats.file(format) != nil {
                return
                    "this topic's format is \(format): give \(pull.kind.value) an input of its own, with 'format: \(expected)'"
            }
        }
        do throws(TextFailure) {
            _ = try unkeyedSource(topic, records: "pulled orders", inputs, sources)
            return nil
        } catch { return error.text }
    }

    /// The pulls, in the order of the file.
    package var pulls: [PullPlan] {
        settings.pulls.map { pull in
            guard let mapping = sources.first(where: { $0.topic == pull.topic.value }) else {
                preconditionFailure("a configuration with a pull that has no input was loaded")
            }
            let intake = settings.inputs.first { $0.topic.value == pull.topic.value }?.intake
            let digest = Digest(of: Array((intake?.mappingText ?? "").utf8)).low
            return PullPlan(
                settings: pull, mapping: mapping, fingerprint: fingerprint(of: pull), mappingDigest: digest,
                fileStem: fileStem(of: pull)
            ) {
                (cancellation) throws(PullFailure) -> any PullSource in
                var problems: [DestinationProblem] = []
                if let source = source(of: pull, cancellation, &problems), problems.isEmpty { return source }
                let text = problems.map { "\($0.problem.key): \($0.problem.message)" }.joined(separator: "; ")
                let command = ["source", pull.kind.value, "--topic", pull.topic.value]
                throw PullFailure(text, remedy: MissingSecret.remedy(command: command))
            }
        }
    }

    /// The inputs whose missed orders a pull makes up for. A tracker repeats a web shop's orders, but a query may read
    /// a till, whose orders are others.
    package var topicsCoveredByPulls: [String] {
        let hasWebShop = settings.pulls.contains { if case .woocommerce = $0.source { true } else { false } }
        let trackers = settings.inputs.filter { hasWebShop && $0.isTracker && $0.overlap != .separate }
        return settings.pulls.map(\.topic.value) + trackers.map(\.topic.value)
    }

    /// Returns what is wrong with the pulls' secrets.
    package func pullProblems() -> [DestinationProblem] {
        var problems: [DestinationProblem] = []
        for pull in settings.pulls { _ = source(of: pull, Cancellation(), &problems) }
        return problems
    }

    private func source(of pull: PullSettings, _ cancellation: Cancellation, _ problems: inout [DestinationProblem])
        -> (any PullSource)?
    {
        switch pull.source {
        case .woocommerce(let shop): source(of: shop, cancellation, &problems)
        case .sql(let database): source(of: database, zone: zone(of: pull), cancellation, &problems)
        }
    }

    private func source(
        of shop: WooCommerceSettings, _ cancellation: Cancellation, _ problems: inout [DestinationProblem]
    ) -> WooCommerceSource? {
        let key = readSecret(shop.key, &problems) { _ in nil }
        let secret = readSecret(shop.secret, &problems) { _ in nil }
        checkCertificates(shop.certificates, &problems)
        guard let key, let secret, let url = WooCommerceAPI.address(shop.url.value) else { return nil }
        let api = WooCommerceAPI(
            url: url, key: key, secret: secret, certificates: shop.certificates?.value,
            requiresPublicAddress: shop.isFromBrowser && !settings.cockpit.allowsPrivateAddresses,
            cancellation: cancellation)
        return WooCommerceSource(api, currency: settings.money.currency.value)
    }

    private func source(
        of database: SQLSettings, zone: ZoneTable, _ cancellation: Cancellation, _ problems: inout [DestinationProblem]
    ) -> SQLSource? {
        let secret = readSecret(database.url, &problems) { url in
            if database.isPostgres { return PostgresText.problem(withURL: url.revealed()) }
            return MySQLAddress(url.revealed()) == nil ? MySQLAddress.expectation : nil
        }
        guard let url = secret?.revealed() else { return nil }
        return SQLSource(query: database.query, zone: zone) { () throws(SQLFailure) -> any SQLReader in
            if let address = MySQLAddress(url) {
                return try MySQLReader(address, timeout: database.timeout, cancellation: cancellation)
            }
            return try PostgresReader(url: url, zone: zone.name, timeout: database.timeout, cancellation: cancellation)
        }
    }

    private func fileStem(of pull: PullSettings) -> String {
        "\(settings.snapshots.folder.value)/.\(settings.kafka.group.percentEncoded)-pull-\(pull.topic.value.percentEncoded)"
    }

    /// Leaves a database's URL out, because it is a secret.
    private func fingerprint(of pull: PullSettings) -> UInt64 {
        let text =
            switch pull.source {
            case .woocommerce(let shop): shop.url.value
            case .sql(let database): "\(zone(of: pull).name) \(pull.kind.value) \(database.query)"
            }
        return Digest(of: Array(text.utf8)).low
    }

    private func zone(of pull: PullSettings) -> ZoneTable { pullZones[pull.topic.value] ?? version.zone }
}
