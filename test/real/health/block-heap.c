// With LD_PRELOAD, this maps a page closely behind glibc's heap, as V8 does in some starts.

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

__attribute__((constructor)) static void block_heap(void) {
  uintptr_t mib = 1 << 20;
  void *at = (void *)(((uintptr_t)sbrk(0) / mib + 4) * mib);
  if (mmap(at, mib, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != at) abort();
}
