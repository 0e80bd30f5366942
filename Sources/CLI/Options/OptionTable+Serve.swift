// The command that runs all of rfmd in one process.

extension OptionTable {
    /// Unlike the other commands, `rfmd serve` looks in the current folder.
    package static let defaultServeConfig = "rfmd.yaml"

    static let serve = CommandSpec(
        "serve", "run all of rfmd in one process, with no broker or with Kafka", group: .service,
        details: """
            Runs the daemon, the cockpit, the sender and the receiver, and makes the nightly backup and refit. If one \
            of them cannot start, the others go on, and 'rfmd status' says why.

            If the configuration does not exist, it writes one that keeps all data in a folder next to it. At a \
            terminal, it asks for the currency and the time zone, and prints a link that signs a manager in.

            Each FILE is an order export, which it imports as 'rfmd import --send --fit' does. Importing a file again \
            counts nothing twice.

            URL is the address of a WooCommerce shop. For a new configuration, it asks for a read-only key, takes the \
            currency and the time zone from the shop, fetches all orders, and then keeps looking for changes.
            """,
        options: [
            configOption(defaultText: defaultServeConfig),
            Option("setup", help: "in an empty folder, print a link with which an owner sets the shop up in a browser"),
            Option("rebuild", help: "accept a loss of state at this start, as 'rfmd run --rebuild' does"),
            keyFileOption, Option("secret-file", "FILE", help: "read WooCommerce's consumer secret from this file"),
            anonymisedOption, rejectedOption,
        ] + exportOptions, operands: "[FILE...|URL]", operandCount: 0...10_000)
}
