// Gives the daemon's first Kafka request a timeout of one day, and reports that it has begun. Whatever the daemon does
// afterwards without a broker, it does without waiting for that request.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>

char *rd_kafka_clusterid(void *client, int timeout) {
  (void)timeout;
  char *(*next)(void *, int) = dlsym(RTLD_NEXT, "rd_kafka_clusterid");
  fputs("the first request is pending\n", stderr);
  return next(client, 86400000);
}
