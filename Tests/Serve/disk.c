// Preloaded into rfmd (LD_PRELOAD), this turns the folder RFMD_DISK into a disk that can lose power and run out of space.
// disk.py is the other half. The two share these files in the folder RFMD_DISK_CONTROL:
//
//   trace      Gets a record of each change to a file or a name, and of each sync.
//   controls   Holds `struct controls`, which the test changes while rfmd runs.
//   mountinfo  Takes the place of /proc/self/mountinfo, if it exists.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

static struct controls {
  // The free space that statvfs reports, and the bytes by which files may still grow. Negative values set no limit.
  _Atomic int64_t reported_bytes, writable_bytes;
  // Syncs of the file with this name succeed without any effect.
  char unsynced_name[48];
} *controls;

// Each record of the trace begins with this header, and `length` bytes follow.
struct record {
  int32_t kind, length;
  int64_t inode, number;
};

enum kind {
  CREATED,   // The inode is a new file, or a new folder if the number is 1.
  NAMED,     // In this folder, the name that follows now leads to the inode in the number, or to nothing if that is 0.
  WRITTEN,   // The bytes that follow were written at the offset in the number.
  TRUNCATED, // The number is the new size.
  SYNCED,    // The number is the size of the trace when the sync began. It covers only the changes before that.
};

// A sync takes this long, so that many cuts fall into one.
static const useconds_t sync_microseconds = 4000;

static const char *root;
static char mountinfo[PATH_MAX];
static int trace = -1;

// Declares `next`, the function that a wrapper hides.
#define FIND_NEXT(name)                                                                                                \
  static __typeof__(name) *next;                                                                                       \
  if (!next) next = dlsym(RTLD_NEXT, #name)

__attribute__((constructor)) static void connect_to_test(void) {
  const char *control = getenv("RFMD_DISK_CONTROL");
  int folder = control ? openat(AT_FDCWD, control, O_RDONLY | O_CLOEXEC) : -1;
  int file = openat(folder, "controls", O_RDWR | O_CLOEXEC);
  controls = mmap(NULL, sizeof *controls, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  trace = openat(folder, "trace", O_WRONLY | O_APPEND | O_CLOEXEC);
  if (controls == MAP_FAILED || trace < 0) abort();
  close(file);
  close(folder);
  snprintf(mountinfo, sizeof mountinfo, "%s/mountinfo", control);
  root = getenv("RFMD_DISK");
}

static int is_on_disk(const char *path) { return root && strncmp(path, root, strlen(root)) == 0; }

// Returns whether the descriptor is a file or a folder on the disk, and if so fills in its path and status.
static int describe(int descriptor, char path[PATH_MAX], struct stat *status) {
  if (fstat(descriptor, status) != 0 || !(S_ISREG(status->st_mode) || S_ISDIR(status->st_mode))) return 0;
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  path[length < 0 ? 0 : length] = 0;
  return is_on_disk(path);
}

static void record(enum kind kind, int64_t inode, int64_t number, const void *bytes, size_t length) {
  struct record header = {kind, (int32_t)length, inode, number};
  struct iovec parts[] = {{&header, sizeof header}, {(void *)bytes, length}};
  if (writev(trace, parts, 2) < 0) abort();
}

// MARK: Names

// Records what the path now leads to.
static void record_name(const char *path, int is_new) {
  char parent[PATH_MAX], copy[PATH_MAX];
  struct stat folder, status;
  snprintf(parent, sizeof parent, "%s", path);
  snprintf(copy, sizeof copy, "%s", path);
  if (!is_on_disk(path) || stat(dirname(parent), &folder) != 0) return;
  int exists = lstat(path, &status) == 0;
  if (exists && is_new) record(CREATED, status.st_ino, S_ISDIR(status.st_mode), NULL, 0);
  const char *name = basename(copy);
  record(NAMED, folder.st_ino, exists ? status.st_ino : 0, name, strlen(name));
}

int open(const char *path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  int is_new = (flags & O_CREAT) && access(path, F_OK) != 0;
  int descriptor = openat(AT_FDCWD, path, flags, mode);
  struct stat status;
  if (descriptor < 0 || !is_on_disk(path) || fstat(descriptor, &status) != 0) return descriptor;
  if (is_new) record_name(path, 1);
  if (flags & O_TRUNC) record(TRUNCATED, status.st_ino, 0, NULL, 0);
  return descriptor;
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));

#define WRAP_NAMING(name, parameters, arguments, recording)                                                            \
  int name parameters {                                                                                                \
    FIND_NEXT(name);                                                                                                   \
    if (next arguments != 0) return -1;                                                                                \
    recording;                                                                                                         \
    return 0;                                                                                                          \
  }

WRAP_NAMING(mkdir, (const char *path, mode_t mode), (path, mode), record_name(path, 1))
WRAP_NAMING(rmdir, (const char *path), (path), record_name(path, 0))
WRAP_NAMING(unlink, (const char *path), (path), record_name(path, 0))
WRAP_NAMING(link, (const char *from, const char *to), (from, to), record_name(to, 0))
WRAP_NAMING(rename, (const char *from, const char *to), (from, to), (record_name(to, 0), record_name(from, 0)))

// MARK: Contents

// Returns how many of the bytes fit. As on ext4, overwriting needs no space.
static size_t reserve(size_t count, off_t offset, off_t size) {
  int64_t growth = offset + (off_t)count - (offset > size ? offset : size);
  int64_t room = atomic_load(&controls->writable_bytes), granted;
  do {
    if (room < 0 || growth <= 0) return count;
    granted = growth < room ? growth : room;
  } while (!atomic_compare_exchange_weak(&controls->writable_bytes, &room, room - granted));
  return count - (size_t)(growth - granted);
}

// An offset of -1 stands for the descriptor's own position.
static ssize_t write_at(int descriptor, const void *bytes, size_t count, off_t offset) {
  char path[PATH_MAX];
  struct stat status;
  struct iovec part = {(void *)bytes, count};
  if (count == 0 || !describe(descriptor, path, &status)) return pwritev2(descriptor, &part, 1, offset, 0);
  off_t start = offset < 0 ? lseek(descriptor, 0, SEEK_CUR) : offset;
  part.iov_len = reserve(count, start, status.st_size);
  if (part.iov_len == 0) {
    errno = ENOSPC;
    return -1;
  }
  ssize_t written = pwritev2(descriptor, &part, 1, offset, 0);
  if (written > 0) record(WRITTEN, status.st_ino, start, bytes, written);
  return written;
}

ssize_t write(int descriptor, const void *bytes, size_t count) { return write_at(descriptor, bytes, count, -1); }

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
  return write_at(descriptor, bytes, count, offset);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) __attribute__((alias("pwrite")));

int ftruncate(int descriptor, off_t size) {
  FIND_NEXT(ftruncate);
  char path[PATH_MAX];
  struct stat status;
  if (next(descriptor, size) != 0) return -1;
  if (describe(descriptor, path, &status)) record(TRUNCATED, status.st_ino, size, NULL, 0);
  return 0;
}

int ftruncate64(int descriptor, off64_t size) __attribute__((alias("ftruncate")));

// Only the trace decides what survives, so the real disk is not synced.
int fsync(int descriptor) {
  FIND_NEXT(fsync);
  char path[PATH_MAX];
  struct stat status, trace_status;
  if (!describe(descriptor, path, &status) || fstat(trace, &trace_status) != 0) return next(descriptor);
  if (strcmp(basename(path), controls->unsynced_name) == 0) return 0;
  usleep(sync_microseconds);
  record(SYNCED, status.st_ino, trace_status.st_size, NULL, 0);
  return 0;
}

int fdatasync(int descriptor) __attribute__((alias("fsync")));

// MARK: The file system

int statvfs(const char *path, struct statvfs *status) {
  FIND_NEXT(statvfs);
  if (next(path, status) != 0) return -1;
  int64_t bytes = is_on_disk(path) ? atomic_load(&controls->reported_bytes) : -1;
  if (bytes >= 0) status->f_bfree = status->f_bavail = bytes / status->f_frsize;
  return 0;
}

FILE *fopen(const char *path, const char *mode) {
  FIND_NEXT(fopen);
  int is_replaced = strcmp(path, "/proc/self/mountinfo") == 0 && access(mountinfo, F_OK) == 0;
  return next(is_replaced ? mountinfo : path, mode);
}
