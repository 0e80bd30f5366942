// Wraps prctl to set a thread's name, because Swift cannot call variadic C functions.
#pragma once
#include <sys/prctl.h>

// Sets the calling thread's name, as shown by `top -H` and debuggers. The name is limited to 15 bytes.
static inline void rfmd_name_thread(const char *name) { prctl(PR_SET_NAME, name, 0, 0, 0); }
