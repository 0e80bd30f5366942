// Fibers are functions that run on their own stacks and can suspend and resume later. One thread runs all of them.
#pragma once
#include <stddef.h>

typedef struct rfmd_fiber rfmd_fiber;

// Creates a fiber with a stack of `bytes` bytes. Returns NULL if memory cannot be allocated.
rfmd_fiber *rfmd_fiber_new(size_t bytes);
// Makes the next resume call `entry` with `argument`. The fiber must be new or finished.
void rfmd_fiber_start(rfmd_fiber *fiber, void (*entry)(void *), void *argument);
// Runs the fiber until it suspends or finishes, and returns nonzero if it finished. Must not be called from a fiber.
int rfmd_fiber_resume(rfmd_fiber *fiber);
// Suspends the fiber and returns control to the caller of rfmd_fiber_resume. Must be called from inside the fiber.
void rfmd_fiber_suspend(rfmd_fiber *fiber);
// Frees a fiber, which must be new or finished.
void rfmd_fiber_free(rfmd_fiber *fiber);

// Makes malloc keep freed memory in the process, because simulations allocate and free the same amounts repeatedly.
void rfmd_keep_memory(void);
