// The part of `rfmd add source` that lets rfmd fetch an input's orders: the entry under `pull`, its secrets, and a trial.
import Codec
import Config
import Intake
import Model
import Pull
import Settings
import Tables
import TextIO
import Threads

struct PullAddition {
    let change: ConfigurationChange
    let topic: String
    let index: Int

    var request: Addition { change.request }
    var entry: YAMLEditor.Path { ["pull", String(index)] }
    var isNew: Bool { index == change.settings.pulls.count }
    /// It comes from the topic, so that a repeat without --name cannot overwrite the secrets of another pull.
    var name: String { topic.replacing(/^(shop|webhooks)\./, with: "") }

    /// Returns nil if the command is about the input's webhooks, or about an input that something else fills.
    init?(_ change: ConfigurationChange, topic: String) {
        let (request, pulls) = (change.request, change.settings.pulls)
        let existing = pulls.firstIndex { $0.topic.value == topic }
        let hasRoute = change.settings.receive.routes.contains { $0.topic.value == topic }
        let namesPull =
            request.givenSecrets.contains(.consumerKey) || request.assignments.contains { $0.hasPrefix("pull.") }
        let repeatsPull =
            existing != nil && request.isWooCommerce && request.routeKind == nil && (namesPull || !hasRoute)
        guard request.asksForPull || repeatsPull else { return nil }
        (self.change, self.topic, index) = (change, topic, existing ?? pulls.count)
    }

    // MARK: The entry

    func addEntry() throws {
        if isNew {
            change.editor.append("{ topic: \(YAMLText.word(topic)), kind: \(change.kind) }", to: ["pull"])
        } else if change.settings.pulls[index].kind.value != change.kind {
            throw Addition.Refusal(text: "'\(name)' is a source of another kind: choose a new name with --name")
        }
        if request.isSQL { try setQuery() } else { try setAddress() }
    }

    private func setQuery() throws {
        try change.requireURLWithoutSecret()
        if !isNew && request.query != nil {
            change.notes.append("If this query changes the order ids, rfmd stops the pull: check 'rfmd status'.")
        }
        // The loader expands no variables in a query, so `$1` stays as it is.
        if let query = request.query { return change.editor.set(entry + ["query"], to: query.quotedJSON) }
        guard isNew else { return }
        throw Addition.Refusal(
            text: "--query-file is required: a SELECT with the columns order_id, customer_id, amount, status and "
                + "occurred_at (docs/orders/sql.md)")
    }

    private func setAddress() throws {
        guard let url = request.url, hasNewAddress else { return }
        if let other = change.settings.pull(ofShop: url)?.topic.value {
            throw Addition.Refusal(text: "'\(other)' already fetches this shop, so its orders would count twice")
        }
        let address = try Addition.shopAddress(url)
        guard isNew || request.topic != nil else {
            throw Addition.Refusal(
                text: "'\(topic)' fetches another address. For a second shop, add --name. If the shop has moved, add "
                    + "--topic \(topic)")
        }
        change.editor.set(entry + ["url"], to: YAMLText.quoted(address))
    }

    private var hasNewAddress: Bool {
        request.url.map { change.settings.pull(ofShop: $0)?.topic.value != topic } ?? false
    }

    var secrets: [ConfigurationChange.Secret] {
        // NAME.url may be the file of a destination with the same name.
        if request.isSQL {
            return [
                .init(path: entry + ["url"], fileName: "\(name).source-url", title: "the database's URL", kind: .url)
            ]
        }
        // A stored key never goes to a new address. Somebody who only repeats the address wants to enter a new key.
        let givesOnlyAddress =
            request.url != nil && request.assignments.isEmpty && request.anonymised == nil && request.statuses.isEmpty
        let isRenewed = hasNewAddress || givesOnlyAddress && change.caller.isInteractive
        return Addition.consumerSecrets.map { key, kind, title in
            // What --set names, such as a credential, is not a stored key.
            let isSet = request.assignments.contains { $0.hasPrefix("pull.\(key)=") }
            return .init(
                path: entry + [key], fileName: "\(name).consumer-\(key)", title: title, kind: kind,
                isRenewed: isRenewed && !isSet)
        }
    }

    // MARK: The trial

    /// Obtains the secrets, and reads some orders with them. Returns the columns if the source is a query.
    func connect() throws -> [String] {
        for secret in secrets { _ = try change.obtain(secret) }
        let key = "pull[\(index)]"
        let trial = try change.tryNewSecrets(of: key) { $0.pullProblems() }
        // Only the daemon can read a credential, for example.
        let unreadable = trial.pullProblems().map(\.problem.key)
        if unreadable.contains(where: { $0.hasPrefix(key) && !$0.hasSuffix("certificates") }) {
            change.notes.append("The source was not tried, because this command cannot read its secret.")
            return []
        }
        do {
            let source = try trial.pulls[index].makeSource(Cancellation())
            if let shop = source as? WooCommerceSource { try describe(shop.api.overview(), trial) }
            guard let database = source as? SQLSource else { return [] }
            try preview(database)
            return database.columnNames
        } catch let failure as PullFailure { throw Addition.Refusal(failure) }
    }

    private func describe(_ shop: WooCommerceAPI.Overview, _ trial: Configuration) throws {
        if isNew { change.notes += introduction(orderCount: shop.orderCount, every: trial.settings.pulls[index].every) }
        if change.caller.isInteractive { try askAboutStatuses(of: shop, trial) }
        let preview = try PullPreview(shop.newestOrders, topic: topic, change.load())
        let notes = preview.rejectionNotes(among: "latest")
        guard isNew && preview.areMostRejected else {
            change.notes += notes
            return
        }
        change.reporter.result(notes.map { ShellText.escaped($0) + "\n" }.joined())
        try confirm(preview)
    }

    private func askAboutStatuses(of shop: WooCommerceAPI.Overview, _ trial: Configuration) throws {
        let newest = shop.newestOrders.compactMap { Document.reading($0) { $0.string("status") }.flatMap(\.self) }
        // The format skips baskets before it looks at their status.
        let statuses = Set(shop.statuses + newest).subtracting(["checkout-draft", "auto-draft"])
        for status in statuses.sorted() where trial.pulls[index].mapping.guesses(status) {
            let suggestion = StatusWords.mappingStatus(status)
            guard let meaning = change.caller.chooseMeaning(ofStatus: status, suggestion: suggestion) else { return }
            try change.setStatus("\(status)=\(meaning)", ofInput: topic)
        }
    }

    func confirm(_ preview: PullPreview) throws {
        let question = isNew ? "Add this source?" : "Change this source?"
        // Scripts from before this question cannot answer it.
        let goesOn = !preview.areMostRejected || !change.caller.isInteractive
        guard change.caller.confirms(question, suggestion: goesOn) else {
            throw TextFailure(text: "nothing was changed")
        }
        if preview.areMostRejected {
            change.reporter.notice(
                "Warning: most orders would be rejected. 'rfmd status' then says how to count them\n")
        }
    }

    private func introduction(orderCount: Int?, every: Int64) -> [String] {
        let start =
            orderCount.map { "The shop has \($0.counted("order")). rfmd fetches them" } ?? "rfmd fetches the orders"
        let pause = every == 60_000 ? "minute" : (every / 1_000).counted("second")
        var notes = ["\(start) now, and then looks for changes every \(pause). The history starts no action."]
        if change.settings.receive.routes.contains(where: { $0.topic.value == topic }) {
            notes.append(
                "The orders go to '\(topic)', beside the webhooks, and count once. If this is another shop, give it a --name."
            )
        }
        // A prefix keeps the orders apart from those that were imported without it.
        if change.hasRun && !change.hasPrefix(topic) {
            notes.append(
                "Orders that you have imported count once. The names from an Analytics export remain as customers "
                    + "without orders.")
        }
        return notes
    }
}

extension Settings {
    /// Returns the pull that fetches the WooCommerce shop at this address, however either is spelt.
    package func pull(ofShop url: String) -> PullSettings? {
        pulls.first { pull in
            guard case .woocommerce(let shop) = pull.source else { return false }
            return WooCommerceAPI.address(shop.url.value)?.lowercased() == WooCommerceAPI.address(url)?.lowercased()
        }
    }
}
