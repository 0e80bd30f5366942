// The command that writes to an input and reads any topic, for scripts.

extension OptionTable {
    static let topic = CommandSpec(
        "topic", "append NDJSON to an input, or print the records of a topic", group: .data,
        details: """
            append TOPIC: store each line of standard input as a record of this input. Lines are stored as they \
            arrive, so the input may be an endless pipe. The command stops at the first line that is not JSON, or \
            that lacks the customer id which an input without the intake needs as its key. It then says which lines \
            were stored. A record with any other fault is stored, and becomes a dead letter.

            read TOPIC: print each record's value as one line. JSON stays the same JSON, other values that are not \
            one line of plain text become JSON strings, and a record without a value is null. Each partition is in \
            order, but partitions are interleaved.

            A position is the next offset of each partition, such as 12,0,7. At its end, also after Ctrl-C, 'read' \
            prints the position to resume from on standard error.
            """,
        options: [
            config,
            Option("backfill", help: "mark the records as backfill, so that they emit no events (for append)"),
            Option("follow", help: "wait for new records until SIGINT or SIGTERM (for read)"),
            Option(
                "from", "POSITION", defaultText: "earliest",
                help: "start at this position, or at 'earliest' or 'latest' (for read)"),
            Option(
                "envelope",
                help:
                    "print JSON objects with partition, offset, timestamp, key, headers, the value as a string, and the position after the record (for read)"
            ),
        ], operands: "append|read TOPIC", operandCount: 2...3)
}
