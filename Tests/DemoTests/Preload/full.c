// Reports that every disk has only one MiB free, once the file that FULL_DISK_MARKER names exists.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

int statvfs(const char *path, struct statvfs *status) {
  int (*next)(const char *, struct statvfs *) = dlsym(RTLD_NEXT, "statvfs");
  int result = next(path, status);
  if (result == 0 && access(getenv("FULL_DISK_MARKER"), F_OK) == 0) status->f_bavail = (1 << 20) / status->f_frsize;
  return result;
}
