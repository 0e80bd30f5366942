// Injects faults at named points in a process that preloads this library (LD_PRELOAD), so that the daemon itself needs
// no test code.
//
// RFMD_FAULT="ACTION,POINT,EVERY,TIMES,MILLISECONDS" selects one fault. ACTION is performed on every EVERY-th pass
// through POINT, at most TIMES times.
//
// POINT is one of:
//   before CALL     before a wrapped function
//   after CALL      after a wrapped function
//   inside write    after half of the bytes have been written
//   sent REQUEST    a Kafka request has been sent, and its response has not arrived yet
//   deadline        an event caused by a timer is about to be produced
//   malloc          memory is allocated
//   clock           the wall clock is read
//   batch to TOPIC  a Produce request for that topic is about to be sent
//
// ACTION is one of:
//   kill            Sends SIGKILL.
//   stop            Sends SIGSTOP.
//   sleep           Sleeps for MILLISECONDS.
//   dropResponses   Drops all further responses on the connection. Only at "sent REQUEST".
//   dropRequest     Silently drops the request. Only at "sent REQUEST".
//   failAllocation  Makes the allocation fail. Only at "malloc".
//   shiftClock      Adds MILLISECONDS to the wall clock from then on. Only at "clock".
//   rejectBatch     Makes the broker report an unknown partition, as it does just before it becomes the leader, and
//                   delays that response by MILLISECONDS. Only at "batch to TOPIC".
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char action[16], point[64];
static int every, max_injections;
static long long milliseconds;
static atomic_int hits, injections;
static atomic_char drops_responses[65536];

__attribute__((constructor)) static void read_plan(void) {
  const char *plan = getenv("RFMD_FAULT");
  if (plan && sscanf(plan, "%15[^,],%63[^,],%d,%d,%lld", action, point, &every, &max_injections, &milliseconds) < 4)
    abort();
}

static void *next_function(const char *name) {
  void *function = dlsym(RTLD_NEXT, name);
  if (!function) abort();
  return function;
}

static int is_selected(const char *when, const char *what) {
  size_t length = strlen(when);
  return every > 0 && strncmp(point, when, length) == 0 && strcmp(point + length, what) == 0;
}

// Returns true if the fault should be injected now, and logs it.
static int is_due(const char *when, const char *what) {
  if (!is_selected(when, what) || (atomic_fetch_add(&hits, 1) + 1) % every != 0) return 0;
  if (atomic_fetch_add(&injections, 1) >= max_injections) return 0;
  dprintf(2, "fault: %s at '%s'\n", action, point);
  return 1;
}

static void inject(void) {
  if (strcmp(action, "kill") == 0) kill(getpid(), SIGKILL);
  if (strcmp(action, "stop") == 0) raise(SIGSTOP);
  if (strcmp(action, "sleep") == 0) {
    struct timespec left = {milliseconds / 1000, milliseconds % 1000 * 1000000L};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
  }
}

static void pass_point(const char *when, const char *what) {
  if (is_due(when, what)) inject();
}

// Defines a wrapper that takes precedence over a function of the system or of librdkafka.
#define WRAP(type, name, parameters, arguments)                                                                        \
  type name parameters {                                                                                               \
    static type(*next) parameters;                                                                                     \
    if (!next) next = (type(*) parameters)next_function(#name);                                                        \
    pass_point("before ", #name);                                                                                      \
    type result = next arguments;                                                                                      \
    int error = errno;                                                                                                 \
    pass_point("after ", #name);                                                                                       \
    errno = error;                                                                                                     \
    return result;                                                                                                     \
  }

WRAP(rd_kafka_error_t *, rd_kafka_init_transactions, (rd_kafka_t * client, int timeout), (client, timeout))
WRAP(rd_kafka_error_t *, rd_kafka_begin_transaction, (rd_kafka_t * client), (client))
WRAP(rd_kafka_error_t *, rd_kafka_commit_transaction, (rd_kafka_t * client, int timeout), (client, timeout))
WRAP(rd_kafka_error_t *, rd_kafka_send_offsets_to_transaction,
     (rd_kafka_t * client, const rd_kafka_topic_partition_list_t *offsets, const rd_kafka_consumer_group_metadata_t *group,
      int timeout),
     (client, offsets, group, timeout))
WRAP(rd_kafka_resp_err_t, rd_kafka_committed,
     (rd_kafka_t * client, rd_kafka_topic_partition_list_t *partitions, int timeout), (client, partitions, timeout))
WRAP(rd_kafka_message_t *, rd_kafka_consumer_poll, (rd_kafka_t * client, int timeout), (client, timeout))
WRAP(ssize_t, rd_kafka_consume_batch_queue,
     (rd_kafka_queue_t * queue, int timeout, rd_kafka_message_t **messages, size_t size), (queue, timeout, messages, size))
WRAP(int, rename, (const char *from, const char *to), (from, to))
WRAP(int, unlink, (const char *path), (path))

void rd_kafka_DeleteRecords(rd_kafka_t *client, rd_kafka_DeleteRecords_t **deletions, size_t count,
                            const rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue) {
  static void (*next)(rd_kafka_t *, rd_kafka_DeleteRecords_t **, size_t, const rd_kafka_AdminOptions_t *,
                      rd_kafka_queue_t *);
  if (!next) next = next_function("rd_kafka_DeleteRecords");
  pass_point("before ", "rd_kafka_DeleteRecords");
  next(client, deletions, count, options, queue);
  pass_point("after ", "rd_kafka_DeleteRecords");
}

// Files and folders are separate injection points.
int fsync(int descriptor) {
  static int (*next)(int);
  if (!next) next = next_function("fsync");
  struct stat status;
  int is_folder = fstat(descriptor, &status) == 0 && S_ISDIR(status.st_mode);
  const char *name = is_folder ? "fsync of a folder" : "fsync of a file";
  pass_point("before ", name);
  int result = next(descriptor);
  int error = errno;
  pass_point("after ", name);
  errno = error;
  return result;
}

// Faults apply only to writes to regular files, and never to the log.
ssize_t write(int descriptor, const void *bytes, size_t count) {
  static ssize_t (*next)(int, const void *, size_t);
  if (!next) next = next_function("write");
  struct stat status;
  if (descriptor <= 2 || fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) return next(descriptor, bytes, count);
  pass_point("before ", "write");
  if (is_selected("inside ", "write")) {
    ssize_t half = next(descriptor, bytes, (count + 1) / 2);
    pass_point("inside ", "write");
    return half;
  }
  ssize_t result = next(descriptor, bytes, count);
  int error = errno;
  pass_point("after ", "write");
  errno = error;
  return result;
}

// glibc's internal name for malloc. Looking it up with dlsym would itself allocate memory.
void *__libc_malloc(size_t size);

void *malloc(size_t size) {
  if (is_due("malloc", "")) {
    // The crash that follows is intended, and its core file would fail the test.
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    errno = ENOMEM;
    return NULL;
  }
  return __libc_malloc(size);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  static int (*next)(clockid_t, struct timespec *);
  if (!next) next = next_function("clock_gettime");
  int result = next(clock, now);
  if (result == 0 && clock == CLOCK_REALTIME && is_selected("clock", "") &&
      (atomic_load(&injections) > 0 || is_due("clock", ""))) {
    now->tv_sec += milliseconds / 1000;
  }
  return result;
}

// Variadic arguments cannot be forwarded, so this collects them in an array for rd_kafka_produceva.
rd_kafka_resp_err_t rd_kafka_producev(rd_kafka_t *client, ...) {
  rd_kafka_vu_t units[16];
  size_t count = 0;
  va_list list;
  va_start(list, client);
  for (;;) {
    rd_kafka_vu_t unit = {.vtype = (rd_kafka_vtype_t)va_arg(list, int)};
    if (unit.vtype == RD_KAFKA_VTYPE_END) break;
    switch (unit.vtype) {
    case RD_KAFKA_VTYPE_TOPIC: unit.u.cstr = va_arg(list, const char *); break;
    case RD_KAFKA_VTYPE_RKT: unit.u.rkt = va_arg(list, rd_kafka_topic_t *); break;
    case RD_KAFKA_VTYPE_PARTITION: unit.u.i32 = va_arg(list, int32_t); break;
    case RD_KAFKA_VTYPE_MSGFLAGS: unit.u.i = va_arg(list, int); break;
    case RD_KAFKA_VTYPE_KEY:
    case RD_KAFKA_VTYPE_VALUE:
      unit.u.mem.ptr = va_arg(list, void *);
      unit.u.mem.size = va_arg(list, size_t);
      break;
    case RD_KAFKA_VTYPE_HEADERS: unit.u.headers = va_arg(list, rd_kafka_headers_t *); break;
    case RD_KAFKA_VTYPE_TIMESTAMP: unit.u.i64 = va_arg(list, int64_t); break;
    case RD_KAFKA_VTYPE_OPAQUE: unit.u.ptr = va_arg(list, void *); break;
    default: abort();
    }
    if (count == sizeof units / sizeof *units) abort();
    units[count++] = unit;
    static const char cause[] = "\"kind\":\"deadline\"";
    if (unit.vtype == RD_KAFKA_VTYPE_VALUE && unit.u.mem.ptr &&
        memmem(unit.u.mem.ptr, unit.u.mem.size, cause, sizeof cause - 1))
      pass_point("deadline", "");
  }
  va_end(list);
  pass_point("before ", "rd_kafka_producev");
  rd_kafka_error_t *error = rd_kafka_produceva(client, units, count);
  pass_point("after ", "rd_kafka_producev");
  rd_kafka_resp_err_t code = error ? rd_kafka_error_code(error) : RD_KAFKA_RESP_ERR_NO_ERROR;
  if (error) rd_kafka_error_destroy(error);
  return code;
}

// A Kafka request starts with a four-byte length and a two-byte API key. This returns the name for a key.
static const char *request_name(int key) {
  switch (key) {
  case 0: return "Produce";
  case 9: return "OffsetFetch";
  case 11: return "JoinGroup";
  case 14: return "SyncGroup";
  case 21: return "DeleteRecords";
  case 22: return "InitProducerId";
  case 24: return "AddPartitionsToTxn";
  case 25: return "AddOffsetsToTxn";
  case 26: return "EndTxn";
  case 28: return "TxnOffsetCommit";
  default: return NULL;
  }
}

// This is thread-local because librdkafka serves each connection on its own thread.
static _Thread_local long long delayed_until;

static long long elapsed(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

// The correlation id of the rejected request. It follows the length, the key and the version in a request, and the
// length in a response.
static char rejected_id[4];

// Earlier responses must pass, or the limit on requests in flight could keep the client from sending the next batch.
static int is_rejection_next(int descriptor) {
  char header[8];
  return recv(descriptor, header, sizeof header, MSG_PEEK | MSG_DONTWAIT) == sizeof header &&
         memcmp(header + 4, rejected_id, sizeof rejected_id) == 0;
}

// In a Produce request, the topic name is followed by the partition count and the first partition index. This changes
// that index to one that does not exist.
static void reject_batch(const struct iovec *head) {
  static const char when[] = "batch to ";
  if (strncmp(point, when, sizeof when - 1) != 0) return;
  const char *topic = point + sizeof when - 1;
  char *name = memmem(head->iov_base, head->iov_len, topic, strlen(topic) + 1);
  if (!name || !is_due(when, topic)) return;
  name[strlen(topic) + sizeof(uint32_t)] = 1;
  memcpy(rejected_id, (const char *)head->iov_base + 8, sizeof rejected_id);
  delayed_until = elapsed() + milliseconds;
}

ssize_t sendmsg(int descriptor, const struct msghdr *message, int flags) {
  static ssize_t (*next)(int, const struct msghdr *, int);
  if (!next) next = next_function("sendmsg");
  size_t total = 0;
  for (size_t part = 0; part < (size_t)message->msg_iovlen; part++) total += message->msg_iov[part].iov_len;
  const char *name = NULL;
  if (total >= 8 && message->msg_iov[0].iov_len >= 8) {
    uint32_t length;
    uint16_t key;
    memcpy(&length, message->msg_iov[0].iov_base, sizeof length);
    memcpy(&key, (const char *)message->msg_iov[0].iov_base + sizeof length, sizeof key);
    // The remainder of a partially sent request does not start with its own length.
    if (ntohl(length) + sizeof length == total) name = request_name(ntohs(key));
  }
  if (name && strcmp(name, "Produce") == 0) reject_batch(&message->msg_iov[0]);
  if (!name || !is_selected("sent ", name) || !is_due("sent ", name)) return next(descriptor, message, flags);
  if (strcmp(action, "dropRequest") == 0) return (ssize_t)total;
  if (strcmp(action, "dropResponses") == 0 && descriptor < (int)sizeof drops_responses)
    atomic_store(&drops_responses[descriptor], 1);
  ssize_t result = next(descriptor, message, flags);
  int error = errno;
  inject();
  errno = error;
  return result;
}

ssize_t recvmsg(int descriptor, struct msghdr *message, int flags) {
  static ssize_t (*next)(int, struct msghdr *, int);
  if (!next) next = next_function("recvmsg");
  if (delayed_until && elapsed() < delayed_until && is_rejection_next(descriptor)) {
    errno = EAGAIN;
    return -1;
  }
  ssize_t result = next(descriptor, message, flags);
  // The client still sees the connection close, but none of the data before that.
  if (result <= 0 || descriptor >= (int)sizeof drops_responses || !atomic_load(&drops_responses[descriptor]))
    return result;
  errno = EAGAIN;
  return -1;
}

// A new connection may reuse the descriptor of an old one.
int connect(int descriptor, const struct sockaddr *address, socklen_t length) {
  static int (*next)(int, const struct sockaddr *, socklen_t);
  if (!next) next = next_function("connect");
  if (descriptor >= 0 && descriptor < (int)sizeof drops_responses) atomic_store(&drops_responses[descriptor], 0);
  return next(descriptor, address, length);
}
