// Overflows the stack of the first thread whose name begins with $OVERFLOW_THREAD, once the daemon has a Kafka client.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

static atomic_int has_client;

static int recurse(int depth) {
  volatile char frame[1024] = {(char)depth};
  return depth < 0 ? 0 : recurse(depth + 1) + frame[0];
}

static void overflow_if_chosen(void) {
  char name[16];
  prctl(PR_GET_NAME, name, 0, 0, 0);
  const char *chosen = getenv("OVERFLOW_THREAD");
  if (has_client && strncmp(name, chosen, strlen(chosen)) == 0) exit(recurse(0));
}

void *rd_kafka_new(int type, void *configuration, char *error, size_t size) {
  has_client = 1;
  void *(*next)(int, void *, char *, size_t) = dlsym(RTLD_NEXT, "rd_kafka_new");
  return next(type, configuration, error, size);
}

// Every thread reads the clock. Those of libmicrohttpd do so before they run any of rfmd's code.
int clock_gettime(clockid_t clock, struct timespec *time) {
  if (strcmp(getenv("OVERFLOW_THREAD"), "MHD") != 0) overflow_if_chosen();
  int (*next)(clockid_t, struct timespec *) = dlsym(RTLD_NEXT, "clock_gettime");
  return next(clock, time);
}

int MHD_queue_response(void *connection, unsigned int status, void *response) {
  overflow_if_chosen();
  int (*next)(void *, unsigned int, void *) = dlsym(RTLD_NEXT, "MHD_queue_response");
  return next(connection, status, response);
}
