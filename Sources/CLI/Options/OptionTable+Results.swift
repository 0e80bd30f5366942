// The commands that report results: `rfmd campaigns` and `rfmd report`.

extension OptionTable {
    static let campaigns = CommandSpec(
        "campaigns", "show what campaigns earned, or measure an external campaign",
        group: .customers,
        details: """
            Without a subcommand, it shows the results from the running cockpit. With NAME, it shows that campaign, \
            with a breakdown by tier. 'show NAME' does the same.

            add NAME LIST: add an external campaign, or add recipients to an existing one.
            set NAME: change the --for, --margin or costs of a one-off or external campaign.
            remove NAME: delete a campaign's records.
            measure LIST FILE...: measure the campaign from order exports or event files, without a cockpit.

            LIST is a CSV, TSV or Excel file with a column of customer ids, and optionally the columns 'group' and \
            'sent'. Without a holdout, the result is only a before-and-after comparison. 'measure' reads its \
            files the same way as 'rfmd explore', and accepts the same file options.
            """,
        options: [
            configOption(defaultText: "\(foundConfig); for 'measure', the 'adaptive' preset"),
            Option("json", help: "print the results as JSON"),
            Option(
                "sent", "DATE",
                help: "the column with the send time, or a date or RFC 3339 time for rows that have none"),
            Option("recipient", "COLUMN", help: "the column of LIST that identifies the customer"),
            Option("group", "COLUMN", help: "the column of LIST with each recipient's group or variant, or 'none'"),
            Option("control", "NAME", defaultText: "'control' or 'holdout'", help: "the group that is the holdout"),
            Option(
                "for", "DAYS", defaultText: "campaigns.for, or 30d",
                help: "count orders placed within this period after sending"),
            Option(
                "margin", "SHARE", defaultText: "campaigns.margin, or 100%",
                help: "the gross margin as a share of revenue, such as 40%"),
            Option("cost", "AMOUNT", help: "the cost per recipient, such as 0.02"),
            Option(
                "cost-per-order", "AMOUNT",
                help: "the cost per order: 6 for a deducted coupon of 10 at a gross margin of 40%"),
            input,
        ] + exportOptions, operands: "[NAME|add NAME LIST|set NAME|remove NAME|measure LIST FILE...]",
        operandCount: 0...10_000)

    static let report = CommandSpec(
        "report", "write the monthly report as a single HTML page, or email it", group: .customers,
        details: """
            Gets the report from the running cockpit. If files are given, it reads them the same way as \
            'rfmd explore', and needs neither a broker nor a cockpit.

            The report is written to standard output. If standard output is a terminal, the report is saved in the \
            current folder instead, under a name such as rfmd-report-2026-11.html.
            """,
        options: [
            configOption(defaultText: "\(foundConfig); with files, the 'adaptive' preset"),
            Option("month", "YYYY-MM", defaultText: "the last full month", help: "the month to report on"),
            Option("lang", "en|zh", defaultText: "cockpit.report.language, or en", help: "the report's language"),
            Option("output", "FILE", letter: "o", help: "write the report to this file; use '-' for standard output"),
            Option("deliver", help: "email the report to cockpit.report.mail; used by rfmd-report.timer"), input,
        ] + exportOptions, operands: "[FILE...|-]", operandCount: 0...10_000)
}
