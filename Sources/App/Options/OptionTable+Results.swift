// The commands that report results: `rfmd campaigns` and `rfmd report`.

extension OptionTable {
    static let campaigns = CommandSpec(
        "campaigns", "show what playbooks and campaigns earned, or measure one that ran elsewhere",
        group: .customers,
        details: """
            Without a subcommand, it shows the results from the running cockpit. With NAME, it shows that campaign, \
            with a breakdown by tier. 'show NAME' does the same.

            add NAME LIST: add a campaign that runs elsewhere, or more recipients to it.
            set NAME: change the --for, --margin or costs of a one-off or external campaign.
            remove NAME: delete a campaign's records.
            measure LIST FILE...: measure the list against order exports or event files, without a cockpit.

            LIST is a CSV, TSV or XLSX file with a column of customer ids, and optionally the columns 'group' and \
            'sent'. Without a control group, the result is only a before-and-after comparison. 'measure' reads its \
            files like 'rfmd explore', and takes the same options for them.
            """,
        options: [
            configOption(defaultText: "\(defaultConfig); for measure, the preset adaptive"),
            Option("json", help: "print the results as JSON"),
            Option(
                "sent", "DATE",
                help: "the column with the send time, or a date or RFC 3339 time for rows that have none"),
            Option("recipient", "COLUMN", help: "the list's column that identifies the customer"),
            Option("group", "COLUMN", help: "the list's column with the group or arm, or 'none'"),
            Option("control", "NAME", defaultText: "'control' or 'holdout'", help: "the control group"),
            Option(
                "for", "DAYS", defaultText: "campaigns.for, or 30d",
                help: "count the orders within this time after sending"),
            Option(
                "margin", "SHARE", defaultText: "campaigns.margin, or 100%",
                help: "the share of revenue that is profit, such as 40%"),
            Option("cost", "AMOUNT", help: "the cost per recipient, such as 0.02"),
            Option("cost-per-order", "AMOUNT", help: "the cost per order that a recipient places, such as a coupon"),
            input,
        ] + exportOptions, operands: "[NAME|add NAME LIST|set NAME|remove NAME|measure LIST FILE...]",
        operandCount: 0...10_000)

    static let report = CommandSpec(
        "report", "write the monthly report as one HTML page, or mail it", group: .customers,
        details: """
            Gets the report from the running cockpit. If files are given, it reads them like 'rfmd explore', and \
            needs neither a broker nor a cockpit.

            The page goes to standard output. If that is a terminal, it goes to a file such as \
            rfmd-report-2026-11.html in the current folder.
            """,
        options: [
            configOption(defaultText: "\(defaultConfig); with files, the preset adaptive"),
            Option("month", "YYYY-MM", defaultText: "the last whole month", help: "the month to report on"),
            Option("lang", "en|zh", defaultText: "cockpit.report.language, or en", help: "the report's language"),
            Option("output", "FILE", letter: "o", help: "write the report to this file; '-' is standard output"),
            Option("deliver", help: "mail the report to cockpit.report.mail; rfmd-report.timer runs this"), input,
        ] + exportOptions, operands: "[FILE...|-]", operandCount: 0...10_000)
}
