// Exposes librdkafka to Swift, with wrappers for its variadic produce function.
#pragma once
#include <librdkafka/rdkafka.h>

// Produces one message, and takes ownership of `headers` on success. A timestamp of 0 means the client's current time.
// `flags` is RD_KAFKA_MSG_F_COPY, or 0 if the value stays valid until its delivery report. The key is always copied.
#define RFMD_PRODUCE(client, target, partition, flags, key, key_length, value, value_length, headers, timestamp, opaque) \
  rd_kafka_producev(client, target, RD_KAFKA_V_PARTITION(partition), RD_KAFKA_V_MSGFLAGS(flags),                       \
                    RD_KAFKA_V_KEY(key, key_length), RD_KAFKA_V_VALUE((void *)value, value_length),                    \
                    RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_TIMESTAMP(timestamp), RD_KAFKA_V_OPAQUE(opaque),           \
                    RD_KAFKA_V_END)

static inline rd_kafka_resp_err_t rfmd_produce(rd_kafka_t *client, const char *topic, int32_t partition, const void *key,
                                               size_t key_length, const void *value, size_t value_length,
                                               rd_kafka_headers_t *headers, int64_t timestamp, void *opaque) {
  return RFMD_PRODUCE(client, RD_KAFKA_V_TOPIC(topic), partition, RD_KAFKA_MSG_F_COPY, key, key_length, value,
                      value_length, headers, timestamp, opaque);
}

// Like rfmd_produce, but takes a topic handle, which avoids looking up the topic by name.
static inline rd_kafka_resp_err_t rfmd_produce_to(rd_kafka_t *client, rd_kafka_topic_t *topic, int32_t partition,
                                                  int flags, const void *key, size_t key_length, const void *value,
                                                  size_t value_length, rd_kafka_headers_t *headers, int64_t timestamp,
                                                  void *opaque) {
  return RFMD_PRODUCE(client, RD_KAFKA_V_RKT(topic), partition, flags, key, key_length, value, value_length, headers,
                      timestamp, opaque);
}
