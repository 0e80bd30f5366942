// What to enter at a vendor so that its webhooks reach a route of the receiver. `rfmd add` and `rfmd init` print it.
import Codec
import Settings
import TextIO
import Webhooks

package struct WebhookSetup {
    /// Whose webhooks these are. It is nil for the shop's own.
    private let vendor: ReceiveRoute.Kind?
    let kind: ReceiveRoute.Kind
    package var path: String
    /// The address at which the receiver listens.
    package var listen = ReceiveSettings().listen.value
    /// Whether the input has `trashed_orders: remove`.
    package var removesTrash = true

    package init(format: String?, kind: ReceiveRoute.Kind) {
        (vendor, self.kind, path) = (format.flatMap(ReceiveRoute.Kind.init), kind, "/\(kind.rawValue)")
    }

    /// The value of `receive.spool`. Without paths of its own, a configuration is that of the systemd units.
    package static func spool(_ state: StatePaths?) -> String {
        "{ folder: \(YAMLText.quoted(state.map { "\($0.stem)-spool" } ?? "/var/lib/rfmd-receive")) }"
    }

    /// Whether the vendor chooses the secret.
    package var isSecretIssued: Bool { kind == .shopify || kind == .stripe }

    package var secretTitle: String {
        switch kind {
        case .shopify: "the key that Shopify signs with"
        case .stripe: "the endpoint's signing secret (whsec_…)"
        default: "the route's secret"
        }
    }

    /// The webhooks that the format reads.
    private var webhooks: [String] {
        switch vendor {
        case .shopify?:
            [
                "orders/create", "orders/updated", "refunds/create", "customers/create", "customers/update",
                "customers_email_marketing_consent/update", "customers/merge", "customers/redact",
            ]
        case .woocommerce?:
            ["order.created", "order.updated"] + (removesTrash ? ["order.deleted", "order.restored"] : [])
                + ["customer.created", "customer.updated"]
        case .stripe?:
            [
                "charge.succeeded", "charge.captured", "charge.pending", "charge.failed", "charge.expired",
                "charge.refunded", "charge.dispute.closed", "charge.dispute.funds_reinstated", "invoice.paid",
                "customer.created", "customer.updated",
            ]
        case .segment?, .rudderstack?: ["track", "identify", "alias"]
        case .standard?, .bearer?, nil: []
        }
    }

    private var secretRule: String {
        switch kind {
        case .shopify:
            "Webhooks made under Settings > Notifications are signed with the key shown there. Those of an app are "
                + "signed with its client secret."
        case .woocommerce: "Enter the secret for each webhook."
        case .stripe: "Stripe shows the secret once you have created the endpoint."
        case .segment: "Enter the secret as the shared secret of a webhook destination, and turn batching off."
        case .standard: "Sign each request with the secret, as Standard Webhooks describes."
        case .rudderstack, .bearer: "Send the header 'Authorization: Bearer SECRET'."
        }
    }

    private var libraryRules: [String] {
        guard kind == .segment || kind == .rudderstack else { return [] }
        let option = kind == .segment ? "host" : "data plane URL"
        return [
            "A server-side library can also send here, with the address as its \(option) and the secret as its write key."
        ]
    }

    /// The mistakes after which orders or erasure requests would silently stay away.
    private var vendorRules: [String] {
        switch vendor {
        case .shopify?:
            [
                "With Shopify Payments, also subscribe to disputes/update.",
                "Only an app gets customers/redact. Set it in the app's configuration, under compliance_topics.",
                "Shopify deletes a subscription whose webhooks have failed for four hours. After an outage, subscribe "
                    + "again, and import the missed orders.",
            ]
        case .woocommerce?:
            [
                "Under WooCommerce > Settings > Advanced > Webhooks, set each one's status to Active.",
                "Choose the API version 'WP REST API Integration v3'. The user who creates a webhook must keep access to "
                    + "orders, or WooCommerce sends an error instead.",
                "WooCommerce never retries, and disables a webhook that keeps failing. After an outage, enable it "
                    + "again, and import the missed orders.",
            ]
        case .stripe?: ["Choose snapshot payloads, because thin ones hold no charge. rfmd counts only live mode."]
        case .segment?, .rudderstack?:
            [
                "The tracker does not forward deletions to a webhook. Run 'rfmd erase' when someone asks to be erased.",
                "Opt-outs arrive only if your mail system sends the event Unsubscribed to the tracker.",
            ]
        case .standard?, .bearer?, nil: []
        }
    }

    /// `secret` is the secret, or says where to find it.
    package func instructions(secret: String) -> String {
        var rows = [("address", "https://YOUR-HOST\(path)"), ("proxy to", "http://\(listen)\(path)")]
        if !webhooks.isEmpty { rows.append(("webhooks", webhooks.joined(separator: ", ") + " (as JSON)")) }
        rows.append(("secret", ShellText.escaped(secret)))
        let lines =
            rows.map { "  \($0)\(String(repeating: " ", count: 10 - $0.count))\(TextTable.wrapped($1, indent: 12))" }
            + ([secretRule] + libraryRules + vendorRules).map { "  - \(TextTable.wrapped($0, indent: 4))" }
        return "\nTo receive the webhooks, behind a TLS proxy (docs/orders/webhooks.md):\n"
            + lines.map { "\($0)\n" }.joined()
    }
}

extension ReceiveRoute.Kind {
    /// Returns 256 random bits, in the form that this kind expects.
    package func newSecret() -> String {
        let bytes = (0..<32).map { _ in UInt8.random(in: 0...UInt8.max) }
        if self == .standard { return "whsec_" + Base64.encode(bytes) }
        return bytes.map { String(0x100 + Int($0), radix: 16).dropFirst() }.joined()
    }
}
