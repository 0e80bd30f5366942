// Exposes getopt_long to Swift. Its global variables are wrapped in functions to satisfy Swift's concurrency checks.
#pragma once
#include <getopt.h>

static inline void rfmd_getopt_reset(void) {
  optind = 0;
  opterr = 0;
}
static inline int rfmd_getopt_index(void) { return optind; }
static inline const char *rfmd_getopt_argument(void) { return optarg; }
