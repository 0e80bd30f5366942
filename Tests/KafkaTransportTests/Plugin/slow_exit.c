// A librdkafka plugin (`plugin.library.paths`) that delays the exit of a client's main thread, as a busy machine can.
// At that point librdkafka has freed its transaction state, but its broker threads still handle responses.
#include <librdkafka/rdkafka.h>
#include <stdatomic.h>
#include <unistd.h>

enum { PRODUCE_API_KEY = 0, DELAY_MICROSECONDS = 1500000 };
static const char NAME[] = "slow-exit";

static atomic_int exits;
static atomic_int late_results;

// The number of main threads that have begun to exit.
int slow_exit_exits(void) { return exits; }

// The number of Produce requests that ended, with a response or a failure, after a main thread began to exit.
int slow_exit_late_results(void) { return late_results; }

#pragma clang diagnostic ignored "-Wunused-parameter"

static rd_kafka_resp_err_t on_thread_exit(rd_kafka_t *client, rd_kafka_thread_type_t type, const char *name,
                                          void *opaque) {
  if (type == RD_KAFKA_THREAD_MAIN) {
    exits++;
    usleep(DELAY_MICROSECONDS);
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_response(rd_kafka_t *client, int socket, const char *broker, int32_t broker_id,
                                       int16_t api_key, int16_t api_version, int32_t correlation_id, size_t size,
                                       int64_t round_trip, rd_kafka_resp_err_t error, void *opaque) {
  if (api_key == PRODUCE_API_KEY && exits > 0) late_results++;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *client, const rd_kafka_conf_t *conf, void *opaque, char *error,
                                  size_t error_size) {
  rd_kafka_interceptor_add_on_thread_exit(client, NAME, on_thread_exit, NULL);
  return rd_kafka_interceptor_add_on_response_received(client, NAME, on_response, NULL);
}

rd_kafka_resp_err_t conf_init(rd_kafka_conf_t *conf, void **opaque, char *error, size_t error_size) {
  return rd_kafka_conf_interceptor_add_on_new(conf, NAME, on_new, NULL);
}
