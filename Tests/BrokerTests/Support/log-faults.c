// Adds the embedded log's injection points to the library in Preload/faults.c. A transaction takes the write lock with
// flock, SQLite writes its pages with pwrite64, and fdatasync commits them.
#include "../Preload/faults.c"

WRAP(int, flock, (int descriptor, int operation), (descriptor, operation))
WRAP(ssize_t, pwrite64, (int descriptor, const void *bytes, size_t count, off64_t offset),
     (descriptor, bytes, count, offset))
WRAP(int, fdatasync, (int descriptor), (descriptor))
