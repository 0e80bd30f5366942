// A source or a destination as an owner sees it in the cockpit, and the fields that its forms have.
import Config
import Delivery
import Reporting
import Settings
import Setup

struct Connection {
    enum Entry {
        case pull(PullSettings)
        case route(ReceiveSettings.Route)
        case destination(DestinationSettings)
    }

    let entry: Entry
    /// Where the file has it.
    let path: YAMLEditor.Path

    static let wooCommerce = "woocommerce"
    /// The destinations that an owner can add and remove.
    static let ownersKinds = KindName.configurable.filter { $0.isMarketing || $0.isChat }

    static func all(in settings: Settings) -> [Connection] {
        settings.pulls.enumerated().map { Connection(entry: .pull($1), path: ["pull", "\($0)"]) }
            + settings.receive.routes.enumerated().map {
                Connection(entry: .route($1), path: ["receive", "routes", "\($0)"])
            }
            + settings.destinations.enumerated().map {
                Connection(entry: .destination($1), path: ["destinations", "\($0)"])
            }
    }

    private var names: (role: String, kind: String, name: String) {
        switch entry {
        case .pull(let pull): ("pull", pull.kind.value, pull.topic.value)
        case .route(let route): ("route", route.kind.value, route.path.value)
        case .destination(let destination): ("destination", destination.kind.name, destination.name.value)
        }
    }

    var id: String { "\(names.role):\(names.name)" }

    /// Whether an owner could have added it, and so can test and remove it.
    var isOwners: Bool {
        switch entry {
        case .pull(let pull): pull.kind.value == Self.wooCommerce
        case .route: false
        case .destination(let destination): Self.ownersKinds.contains(destination.kind)
        }
    }

    /// The destination, if its tests are messages to a person.
    var testedByAddress: DestinationSettings? {
        if case .destination(let destination) = entry, destination.kind.reachesCustomers { destination } else { nil }
    }

    /// Only a shop's address is no secret.
    private var address: String? {
        guard case .pull(let pull) = entry, case .woocommerce(let shop) = pull.source else { return nil }
        return shop.url.value
    }

    /// The URL of a database, of which an owner can replace only the password.
    var database: DeferredSecret? {
        switch entry {
        case .pull(let pull): if case .sql(let database) = pull.source { database.url } else { nil }
        case .route: nil
        case .destination(let destination): destination.kind == .postgres ? destination.url : nil
        }
    }

    /// The fields that replace its address and its secrets. A new address needs all of them.
    var fields: [ConnectionField] {
        if database != nil { return [.databasePassword] }
        switch entry {
        case .pull: return [.url, .consumerKey, .consumerSecret]
        case .route: return [.signingSecret]
        case .destination(let destination):
            let stored: [(ConnectionField, Bool)] = [
                (.url, true), (.siteID, destination.siteID != nil), (.key, destination.key != nil),
                (.signingSecret, !destination.secrets.isEmpty),
            ]
            return stored.filter(\.1).map(\.0) + destination.headers.map { .header($0.name) }
        }
    }

    /// The fields of a new connection, or nil if an owner cannot add this kind.
    static func fields(ofNew kind: String) -> (required: [ConnectionField], optional: [ConnectionField])? {
        if kind == wooCommerce { return ([.url, .consumerKey, .consumerSecret], []) }
        return switch KindName(rawValue: kind) {
        case .klaviyo, .segment: ([.key], [.url])
        case .customerio: ([.siteID, .key], [.url])
        case .braze: ([.url, .key], [])
        case .slack, .wecom: ([.url], [])
        case .dingtalk, .feishu: ([.url], [.signingSecret])
        case .webhook, .customWebhook, .postgres, nil: nil
        }
    }

    /// Returns the request with which `rfmd add` would mean this connection.
    func addition(configPath: String) -> Addition {
        switch entry {
        case .pull(let pull):
            var request = Addition(kind: pull.kind.value, isSource: true, configPath: configPath)
            request.topic = pull.topic.value
            return request
        case .route(let route):
            // This kind belongs to no vendor, and so suits an input of any format.
            var request = Addition(kind: "bearer", isSource: true, configPath: configPath)
            (request.topic, request.routeKind) = (route.topic.value, route.kind.value)
            request.name = String(route.path.value.dropFirst())
            return request
        case .destination(let destination):
            var request = Addition(kind: destination.kind.name, isSource: false, configPath: configPath)
            request.name = destination.name.value
            return request
        }
    }

    func write(to json: JSONWriter) {
        json.string("id", id)
        json.string("role", names.role)
        json.string("kind", names.kind)
        json.string("name", names.name)
        json.string("address", address)
        json.bool("removable", isOwners)
        if let testedByAddress { json.string("test_to", testedByAddress.testAddress?.value) }
        json.strings("fields", fields.map(\.name))
    }
}

enum ConnectionField: Equatable {
    case url, key, siteID, signingSecret, consumerKey, consumerSecret, databasePassword
    case header(String)

    /// Its name in a form.
    var name: String {
        switch self {
        case .url: "url"
        case .key: "key"
        case .siteID: "site_id"
        case .signingSecret: "signing_secret"
        case .consumerKey: "consumer_key"
        case .consumerSecret: "consumer_secret"
        case .databasePassword: "database_password"
        case .header(let name): "header:\(name)"
        }
    }

    var secretKind: Addition.SecretKind {
        switch self {
        case .url, .databasePassword: .url
        case .key, .signingSecret, .consumerSecret: .key
        case .siteID: .siteID
        case .consumerKey: .consumerKey
        case .header: .header
        }
    }
}
