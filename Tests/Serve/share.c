// Stands in for a network share whose server is off. While the file that SHARE_OUTAGE names exists, each of these calls
// blocks if its path begins with SHARE_PATH.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void wait_for_server(const char *path) {
    if (strstr(path, getenv("SHARE_PATH")) != path) return;
    while (faccessat(AT_FDCWD, getenv("SHARE_OUTAGE"), F_OK, 0) == 0) usleep(100000);
}

#define AFTER_WAITING(call, path) (wait_for_server(path), (__typeof__(&call))dlsym(RTLD_NEXT, #call))

DIR *opendir(const char *path) { return AFTER_WAITING(opendir, path)(path); }
int stat(const char *path, struct stat *status) { return AFTER_WAITING(stat, path)(path, status); }
int lstat(const char *path, struct stat *status) { return AFTER_WAITING(lstat, path)(path, status); }
int access(const char *path, int mode) { return AFTER_WAITING(access, path)(path, mode); }
char *realpath(const char *path, char *resolved) { return AFTER_WAITING(realpath, path)(path, resolved); }
