// What a shop's unwanted responses mean, and their remedies. No text quotes a body, which could hold anything.
import HTTPClient

extension PullFailure {
    package static let addShopCommand = "rfmd add source woocommerce --url"
    static let ignoredPaging = PullFailure("the shop ignores the paging", remedy: "exempt /wp-json/wc/v3 from caches")
    package static let tooManyUnreadable = PullFailure(
        "the shop fails on more than \(PulledOrder.maxUnreadable) orders", remedy: "look at the shop's error log")

    static var addressNotPublic: PullFailure {
        var failure = PullFailure(noResponse: AddressCheck.notPublic, wasSent: false)
        failure.isAddressNotPublic = true
        return failure
    }

    init(noResponse reason: String, wasSent: Bool) {
        self.init(
            "the request to the shop failed: \(reason)",
            remedy: "check the address, and that this machine can reach the shop")
        mayConcernOneOrder = wasSent
    }

    /// Explains a response of the shop at `url` that does not hold the orders that were requested.
    init(_ response: WebPool.Response, fromShop url: String) {
        switch response.status {
        case 200:
            self.init(
                "the shop sends a page instead of orders",
                remedy: "end the maintenance mode, or exempt /wp-json from it, and look at the shop's error log")
        case 300..<400:
            self.init(
                "the shop redirects to \(Self.redirectTarget(of: response, from: url))",
                remedy: "if the shop has moved, give its new address to '\(Self.addShopCommand)'; "
                    + "rfmd follows no redirect, to protect the key")
        case 403 where response.errorCode == nil:
            self.init(
                "a firewall refuses the request (HTTP 403)",
                remedy: "allow this machine to read /wp-json/wc/v3 in the shop's firewall or security plugin")
        case 401, 403:
            self.init(
                "the shop refuses the key (HTTP \(response.status))",
                remedy: "create a key with the permission Read for an administrator, under WooCommerce > Settings > "
                    + "Advanced > REST API, and give it to '\(Self.addShopCommand) \(url)'")
            isKeyRefused = true
        case 404:
            self.init(
                "there is no WooCommerce API at this address (HTTP 404)",
                remedy: "check the address, and that WooCommerce is active")
        case 429:
            self.init(
                "the shop limits the requests (HTTP 429)",
                remedy: "rfmd waits and tries again; if this lasts, raise the shop's limit or 'every'")
        case 503:
            self.init(
                "the shop is in maintenance or overloaded (HTTP 503)", remedy: "rfmd catches up when the shop is back")
        default: self.init("the shop answers HTTP \(response.status)", remedy: "look at the shop's error log")
        }
        retryAfter = response.retryAfter
        // A fatal error that follows other output has the status 200.
        let hasCrashed = response.status >= 500 && response.status != 503 || response.status == 200 && !response.isJSON
        mayConcernOneOrder = hasCrashed && retryAfter == nil
    }

    /// Names only the origin, because the rest of the address may repeat a signed query.
    private static func redirectTarget(of response: WebPool.Response, from url: String) -> String {
        let origin = /https?:\/\/[A-Za-z0-9.:\[\]-]{1,260}(?=[\/?#]|$)/
        guard let target = response.headers["Location"]?.prefixMatch(of: origin)?.output,
            target != url.prefixMatch(of: origin)?.output
        else { return "another page" }
        return String(target)
    }
}
