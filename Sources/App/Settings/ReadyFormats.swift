// The formats that come with the program: files of the mapping's language, which it holds inside.

package enum ReadyFormats {
    /// By name, in the order of the alphabet.
    package static var names: [String] { files.keys.sorted() }

    /// The file of a format; nil if there is none.
    package static func file(_ name: String) -> [UInt8]? { files[name] }

    /// The first line of a format's file, which says what it reads.
    package static func summary(_ name: String) -> String {
        let line = (files[name] ?? []).prefix { $0 != 0x0A }
        return String(decoding: line.drop { $0 == 0x23 || $0 == 0x20 }, as: UTF8.self)
    }

    private static let files: [String: [UInt8]] = [
        "adyen": PackageResources.adyen_yaml,
        "adyen-captures": PackageResources.adyen_captures_yaml,
        "cloudevents": PackageResources.cloudevents_yaml,
        "debezium": PackageResources.debezium_yaml,
        "debezium-mongodb": PackageResources.debezium_mongodb_yaml,
        "jdbc": PackageResources.jdbc_yaml,
        "magento": PackageResources.magento_yaml,
        "native": PackageResources.native_yaml,
        "rudderstack": PackageResources.segment_yaml,
        "segment": PackageResources.segment_yaml,
        "sensors": PackageResources.sensors_yaml,
        "shopify": PackageResources.shopify_yaml,
        "square": PackageResources.square_yaml,
        "stripe": PackageResources.stripe_yaml,
        "taobao": PackageResources.taobao_yaml,
        "wechat-shop": PackageResources.wechat_shop_yaml,
        "woocommerce": PackageResources.woocommerce_yaml,
        "youzan": PackageResources.youzan_yaml,
    ]
}
