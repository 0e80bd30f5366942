// The route of `rfmd receive` that `rfmd init` writes for a vendor's format, and what to enter at that vendor.
import Delivery
import Settings
import TextIO

struct WebhookSetup {
    private let name: String
    private let topic: String
    /// The file that will hold the secret. It is nil for the systemd service, which gets a credential.
    private let secretFile: String?
    private let spoolFolder: String
    /// The webhooks that the format reads.
    private let webhooks: [String]
    private let secret: String

    /// Returns nil if `rfmd receive` has no kind of route for this format.
    init?(format: String, topic: String, state: StatePaths?) {
        name = format
        self.topic = topic
        secretFile = state.map { "\($0.stem)-\(format).secret" }
        spoolFolder = state.map { "\($0.stem)-spool" } ?? "/var/lib/rfmd-receive"
        let random = "the output of 'openssl rand -hex 32'"
        switch ReceiveRoute.Kind(rawValue: format) {
        case .shopify?:
            webhooks = [
                "orders/create", "orders/updated", "refunds/create", "customers/create", "customers/update",
                "customers_email_marketing_consent/update", "customers/merge", "customers/redact",
            ]
            secret = "your Shopify app's client secret"
        case .woocommerce?:
            webhooks = ["order.created", "order.updated", "customer.created", "customer.updated"]
            secret = "\(random); enter it as each webhook's secret"
        case .stripe?:
            webhooks = [
                "charge.succeeded", "charge.captured", "charge.pending", "charge.refunded", "charge.dispute.closed",
                "customer.created", "customer.updated",
            ]
            secret = "the endpoint's signing secret, which starts with whsec_"
        case .segment?:
            webhooks = ["track", "identify", "alias"]
            secret = "\(random); enter it as the shared secret, and turn batching off"
        case .rudderstack?:
            webhooks = ["track", "identify", "alias"]
            secret = "\(random); add the header 'Authorization: Bearer SECRET'"
        case .standard?, .bearer?, nil: return nil
        }
    }

    var receivesOptOuts: Bool { name == "shopify" || BuiltInFormats.trackers.contains(name) }

    var configurationLines: [String] {
        let source = secretFile.map { "file: \(YAMLText.quoted($0))" } ?? "credential: \(name)"
        return [
            "", "# 'rfmd receive' writes webhooks to the topic (docs/receive.md). Remove this if something else does.",
            "receive:", "  # Webhooks wait here while Kafka is away.",
            "  spool: { folder: \(YAMLText.quoted(spoolFolder)) }",
            "  routes:", "    - path: /\(name)", "      topic: \(YAMLText.quoted(topic))",
            "      kind: \(name)", "      secrets: [{ \(source) }]",
        ]
    }

    var instructions: String {
        let store = secretFile.map { "\($0), with mode 600" } ?? "the credential '\(name)' of rfmd-receive.service"
        return """

            To receive the webhooks (docs/receive.md):
              secret    \(TextTable.wrapped(secret, indent: 12))
              save as   \(ShellText.escaped(store))
              address   https://YOUR-HOST/\(name)
              proxy to  http://\(ReceiveSettings().listen.value)/\(name)
              webhooks  \(TextTable.wrapped(webhooks.joined(separator: ", ") + " (as JSON)", indent: 12))

            """
    }
}
