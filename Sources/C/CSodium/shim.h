// Exposes libsodium to Swift.
#include <sodium.h>
