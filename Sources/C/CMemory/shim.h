// Low-level memory helpers: zeroed memory for large tables (on huge pages if the kernel has them), prefetch hints and
// allocator tuning. Benchmarks also use it to release free memory and to stop the optimiser from removing a copy.
#pragma once
#include <linux/memfd.h>
#include <malloc.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RFMD_HUGE_PAGE ((size_t)2 << 20)

// Maps zeroed memory that is aligned to a huge page and faulted in on first use. Everything after the first `small`
// bytes uses huge pages. Returns NULL if the mapping fails. Free the memory with rfmd_pages_free.
static inline void *rfmd_pages(size_t bytes, size_t small) {
  size_t wanted = bytes + RFMD_HUGE_PAGE;
  uint8_t *raw = mmap(NULL, wanted, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (raw == MAP_FAILED) return NULL;
  uint8_t *start = (uint8_t *)(((uintptr_t)raw + RFMD_HUGE_PAGE - 1) & ~(uintptr_t)(RFMD_HUGE_PAGE - 1));
  if (start > raw) munmap(raw, start - raw);
  if (raw + wanted > start + bytes) {
    uint8_t *end = (uint8_t *)(((uintptr_t)start + bytes + 4095) & ~(uintptr_t)4095);
    if (raw + wanted > end) munmap(end, raw + wanted - end);
  }
  if (small < bytes) madvise(start + small, bytes - small, MADV_HUGEPAGE);
  return start;
}

// Faults pages in as a first write would, without changing their contents. Does nothing on kernels before 5.14. It
// handles one huge page per call, because any thread that changes the address space blocks until the call returns.
static inline void rfmd_pages_touch(const void *start, size_t bytes) {
#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23
#endif
  for (size_t at = 0; at < bytes; at += RFMD_HUGE_PAGE) {
    size_t rest = bytes - at;
    madvise((uint8_t *)start + at, rest < RFMD_HUGE_PAGE ? rest : RFMD_HUGE_PAGE, MADV_POPULATE_WRITE);
  }
}

// Returns the pages to the system, after which they read as zero. Other threads can fault in other pages meanwhile.
static inline void rfmd_pages_empty(void *start, size_t bytes) { madvise(start, bytes, MADV_DONTNEED); }

static inline void rfmd_pages_free(void *start, size_t bytes) { munmap(start, (bytes + 4095) & ~(size_t)4095); }

static inline void rfmd_prefetch(const void *address) { __builtin_prefetch(address, 1, 3); }

// Like rfmd_prefetch, but for data that will only be read.
static inline void rfmd_prefetch_to_read(const void *address) { __builtin_prefetch(address, 0, 3); }

// Prefetches up to `most` 64-byte cache lines of a range for reading. After a few lines the processor's own prefetcher
// detects the pattern.
static inline void rfmd_prefetch_lines_to_read(const void *start, size_t bytes, size_t most) {
  for (size_t line = 0; line < most && line * 64 < bytes; line++) {
    rfmd_prefetch_to_read((const uint8_t *)start + line * 64);
  }
}

// Makes the optimiser assume that the memory at `start` is read here. Benchmarks use it to time copies that are
// otherwise never read.
static inline void rfmd_is_read(const void *start) { __asm__ volatile("" : : "r"(start) : "memory"); }

// Makes the allocator keep up to `bytes` of freed memory, and coalesce small chunks when they are freed instead of all
// at once later.
static inline void rfmd_keep_freed(int bytes) {
  mallopt(M_TRIM_THRESHOLD, bytes);
  // Larger allocations are mapped and unmapped each time. This is the highest value to which glibc would raise the
  // threshold by itself, which it no longer does once these options are set.
  mallopt(M_MMAP_THRESHOLD, 32 << 20);
  mallopt(M_MXFAST, 0);
}

// Returns the allocator's unused memory to the system.
static inline void rfmd_give_back(void) { malloc_trim(0); }

// Creates a file that exists only in memory, and returns its descriptor. Swift does not import memfd_create.
static inline int rfmd_memory_file(const char *name) { return (int)syscall(SYS_memfd_create, name, MFD_CLOEXEC); }
