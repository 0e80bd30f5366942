// Exposes the frame format of liblz4 to Swift.
#include <lz4frame.h>
