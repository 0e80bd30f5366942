// Preloaded into `rfmd serve` (LD_PRELOAD), this kills it and its child `rfmd undo --scheduled` at the child's Nth sync or
// deletion of a file. RFMD_KILL_AT is N. Every lasting step of an undo makes one of these calls.
// With RFMD_KILL_ONLY_CHILD, `rfmd serve` survives.
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic int steps_left;
static pid_t supervisor;

__attribute__((constructor)) static void arm(int count, char **arguments) {
  const char *step = getenv("RFMD_KILL_AT");
  if (!step || count < 3 || strcmp(arguments[1], "undo") != 0 || strcmp(arguments[2], "--scheduled") != 0) return;
  steps_left = atoi(step);
  supervisor = getppid();
}

static int after_step(long result) {
  if (result == 0 && supervisor > 1 && --steps_left == 0) {
    if (getppid() == supervisor && !getenv("RFMD_KILL_ONLY_CHILD")) kill(supervisor, SIGKILL);
    raise(SIGKILL);
  }
  return (int)result;
}

int fsync(int descriptor) { return after_step(syscall(SYS_fsync, descriptor)); }
int fdatasync(int descriptor) { return after_step(syscall(SYS_fdatasync, descriptor)); }
int unlink(const char *path) { return after_step(unlinkat(AT_FDCWD, path, 0)); }
