// Passes the messages of the Kafka client library to the log.

extension Logger {
    package var librdkafkaHandler: @Sendable (Int32, String, String) -> Void {
        { [self] level, facility, text in
            log(
                level <= 4 ? .warning : .debug, .librdkafka, "librdkafka", [("facility", facility), ("text", text)],
                id: "librdkafka \(facility)")
        }
    }
}
