// Names threads, and prepares them for the crash handler.
#include "thread.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>

// The kernel saves the registers on the alternate stack, and they take up to 11 KiB on current processors.
enum { ALTERNATE_STACK_BYTES = 64 << 10 };

static pthread_key_t alternate_stack;

void rfmd_name_thread(const char *name) { prctl(PR_SET_NAME, name, 0, 0, 0); }

static void free_alternate_stack(void *memory) {
  sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
  free(memory);
}

static void create_key(void) { pthread_key_create(&alternate_stack, free_alternate_stack); }

void rfmd_report_thread_faults(void) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, create_key);
  if (pthread_getspecific(alternate_stack)) return;

  // If a fault's signal is blocked, the kernel ends the process without calling the handler.
  static const int faults[] = {SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV};
  sigset_t signals;
  sigemptyset(&signals);
  for (size_t index = 0; index < sizeof faults / sizeof *faults; index++) sigaddset(&signals, faults[index]);
  pthread_sigmask(SIG_UNBLOCK, &signals, NULL);

  // Swift's backtracer and the sanitizers set up stacks of their own.
  stack_t current;
  if (sigaltstack(NULL, &current) != 0 || !(current.ss_flags & SS_DISABLE)) return;
  void *memory = malloc(ALTERNATE_STACK_BYTES);
  if (!memory) return;
  pthread_setspecific(alternate_stack, memory);
  sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = ALTERNATE_STACK_BYTES}, NULL);
}
