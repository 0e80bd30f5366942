// Prepares the calling thread, whether rfmd or a library has started it.
#pragma once

// Sets the thread's name, as shown by `top -H` and debuggers. The name is limited to 15 bytes.
void rfmd_name_thread(const char *name);

// Lets the crash handler run on this thread. It unblocks the signals of faults, and gives the thread an alternate stack
// until it ends, because a stack that has overflowed has no room for a handler. Later calls do nothing.
void rfmd_report_thread_faults(void);
