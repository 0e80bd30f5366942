// Passes the messages of the Kafka client library to the log.

extension Logger {
    package func librdkafkaHandler(verboseLevel: LogLevel = .debug) -> @Sendable (Int32, String, String) -> Void {
        { [logger = self] level, facility, text in
            logger.log(
                level <= 4 ? .warning : verboseLevel, .librdkafka, "librdkafka",
                [("facility", facility), ("text", text)],
                id: "librdkafka \(facility)")
        }
    }
}
