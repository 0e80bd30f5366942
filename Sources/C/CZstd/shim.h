// Exposes libzstd to Swift.
#include <zstd.h>
