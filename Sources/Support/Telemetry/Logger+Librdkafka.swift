// Passes the messages of the Kafka client library to the log.

extension Logger {
    package var librdkafkaHandler: @Sendable (Int32, String, String) -> Void {
        { [logger = self] level, facility, text in
            logger.log(
                level <= 4 ? .warning : .debug, .librdkafka, "librdkafka", [("facility", facility), ("text", text)],
                id: "librdkafka \(facility)")
        }
    }
}
