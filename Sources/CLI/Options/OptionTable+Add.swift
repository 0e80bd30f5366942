// The command that adds a source or a destination to the configuration.

extension OptionTable {
    static let rejectedOption = Option(
        "yes", help: "add a source without asking")
    static let keyFileOption = Option("key-file", "FILE", help: "read WooCommerce's consumer key from this file")
    static let anonymisedOption = Option(
        "anonymised", "keep|erase", help: "whether an order that WooCommerce has anonymised erases its customer")

    static let add = CommandSpec(
        "add", "connect a source of orders or a destination, without editing the configuration", group: .data,
        details: """
            source KIND: add an input and its topic. KIND is a format, such as woocommerce, stripe or segment, or \
            'bearer' or 'standard' for your own webhooks. For a vendor whose webhooks rfmd can verify, it also adds a \
            route, stores its secret, and prints what to enter at the vendor.

            With 'source woocommerce --url URL', rfmd fetches the orders itself, and needs no webhooks. With 'source \
            postgres' or 'source mysql', it fetches them with the query in --query-file. Both are tried first.

            destination KIND: add a destination once it has passed the test of 'rfmd deliver test'. KIND is postgres, \
            webhook, klaviyo, customerio, segment, braze, slack, dingtalk, wecom or feishu.

            The file keeps its comments, and is replaced only if the result is valid. A running 'rfmd serve' applies \
            it at once. Repeating the command changes only what its options say.

            Secrets are stored next to the configuration, in files that only their owner can read. The command \
            generates those that you may choose, and asks for the others at a terminal. In a script, name a file that \
            holds the secret, or '-' for the next line of standard input.
            """,
        options: [
            configOption(defaultText: "\(defaultServeConfig) if it exists, or else \(defaultConfig)"),
            Option("name", "NAME", defaultText: "KIND", help: "the name, which tells two of one kind apart"),
            Option(
                "secret-file", "FILE",
                help: "read the signing secret, the API key or the consumer secret from this file"),
            keyFileOption, anonymisedOption,
            Option(
                "status", "NAME=MEANING",
                help: "say whether a WooCommerce plugin's status means counts, gone or pending; may be repeated"),
            rejectedOption,
            Option("query-file", "FILE", help: "read the SELECT from this file (for a SQL source)"),
            Option(
                "ids", "same|own",
                help: "whether rfmd already knows the database's ids, or must keep them apart (for a SQL source)"),
            Option(
                "set", "KEY=VALUE",
                help:
                    "set a key of the input or the destination, or with route.KEY, pull.KEY or top.KEY one of the route, the pull or the file; may be repeated"
            ),
            Option(
                "topic", "TOPIC", defaultText: "webhooks.NAME, or shop.NAME without a route",
                help: "the input's topic (for source)"),
            Option(
                "signed", "KIND", help: "receive webhooks through a route of this kind, such as bearer (for source)"),
            Option("url", "URL", help: "the URL of the shop, the database or the destination, if it holds no secret"),
            Option("url-file", "FILE", help: "read the URL of the database or the destination from this file"),
            Option("site-id-file", "FILE", help: "read Customer.io's site id from this file (for destination)"),
            Option(
                "header", "NAME", help: "send this header, whose value is a secret; may be repeated (for a webhook)"),
            Option("header-file", "FILE", help: "read the header's value from this file (for a webhook)"),
            Option(
                "to", "ADDRESS", help: "send the test to this address (for a marketing system or a webhook with a body)"
            ),
        ], operands: "source|destination KIND", operandCount: 1...2)
}
