// A webhook receiver on loopback for `rfmd demo`. It verifies each signature, and keeps a few receipts to print.
import Delivery
import HTTPServer
import Intake
import Model
import Synchronization
import Threads
import Webhooks

/// Listens until the instance is deallocated.
package final class DemoReceiver {
    private final class Handler: Sendable {
        let secret = Webhook.newSecret()
        let receipts = Mutex<(count: Int, unprinted: [String])>((0, []))
        private static let maxReceipts = 3

        func respond(_ request: HTTPRequest) -> HTTPResponse {
            let now = TrustedClock.systemClocks().real
            guard Webhook.isAuthentic(headers: request.headers, body: request.body, secret: secret, now: now) else {
                return HTTPResponse(401, "the signature is not valid\n")
            }
            receipts.withLock { receipts in
                guard receipts.count < Handler.maxReceipts,
                    let event = request.body.withUnsafeBytes({ OutputEvent($0, Document(), readsFields: false) }),
                    let customer = event.customer, let warning = event.warning
                else { return }
                let change = event.kind == .warningRaised ? "raised" : "resolved"
                receipts.count += 1
                receipts.unprinted.append("webhook     \(customer): received \(warning) \(change), signature verified")
            }
            return HTTPResponse(200, "ok\n")
        }
    }

    private let handler: Handler
    private let server: HTTPServer

    package init() throws(HTTPFailure) {
        guard let address = ListenAddress("127.0.0.1:0") else { throw HTTPFailure(text: "no loopback address") }
        let handler = Handler()
        server = try HTTPServer(at: address, .init(acceptsPosts: true)) { handler.respond($0) }
        self.handler = handler
    }

    /// A YAML entry for `destinations` that sends one warning to this receiver. No playbook template has it as its
    /// trigger, which would reveal the holdout.
    var destination: String {
        "{ name: demo-receiver, kind: webhook, url: '\(server.address)/', secrets: ['\(handler.secret.revealed())'], "
            + "events: [warnings], warnings: [slipping], start: earliest, concurrency: 4 }"
    }

    /// Returns the receipts collected since the previous call.
    package func takeReceipts() -> [String] {
        handler.receipts.withLock { receipts in
            defer { receipts.unprinted = [] }
            return receipts.unprinted
        }
    }
}
