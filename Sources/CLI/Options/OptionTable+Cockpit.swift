// The command that runs the cockpit, and manages its users and tokens.

extension OptionTable {
    static let cockpit = CommandSpec(
        "cockpit", "serve the web page and the API for customer queries", group: .service,
        details: """
            Runs as a separate, read-only process that follows the daemon without affecting it. It rebuilds the \
            daemon's state from the snapshots, the journal and the inputs. The page is served at cockpit.listen.

            In a terminal, it prints a sign-in link to open in a browser. 'rfmd cockpit link' prints a new link. \
            'rfmd cockpit user NAME' prompts you to set that user's password. Without NAME, it lists the users. \
            An existing user keeps their role, unless you pass --role or --look.

            'rfmd cockpit token create NAME' prints a new bearer token for the API, once. 'token list' shows the \
            names and roles, and 'token revoke NAME' ends a token at once.

            A token or user that a restore has brought back is listed as unconfirmed, and has no access until \
            'token confirm NAME' or 'user NAME --confirm'.
            """,
        options: [
            config,
            Option(
                "look",
                help:
                    "make the user read-only, so they cannot export lists or mark follow-ups as done (for 'cockpit user')"
            ),
            Option("confirm", help: "let a restored user sign in again (for 'cockpit user')"),
            Option("remove", help: "remove the user, so they can no longer sign in (for 'cockpit user')"),
            Option(
                "role", "ROLE", defaultText: "editor, or viewer for a token",
                help: "viewer, editor or manager (for a user, a link or a token), or owner (for a user)"),
        ], operands: "[link|user [NAME]|token ACTION [NAME]]", operandCount: 0...3)
}
