// What rfmd sees of libsodium.
#include <sodium.h>
