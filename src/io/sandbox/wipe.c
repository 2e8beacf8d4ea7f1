/*
 * The part of the stack that every job uses is overwritten. The rest goes back
 * to the kernel, which costs little if the job has not touched it.
 */
#include "io/sandbox/wipe.h"

#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/panic.h"

#define STACK_MAX ((rlim_t)8 << 20)
#define STACK_OVERWRITTEN ((size_t)64 * 1024)

static uintptr_t page_end(uintptr_t address)
{
	return (address | ((uintptr_t)getpagesize() - 1)) + 1;
}

uintptr_t wipe_prepare(void)
{
	struct rlimit limit;

	MUST(getrlimit(RLIMIT_STACK, &limit) == 0);
	if (limit.rlim_cur > STACK_MAX)
		limit.rlim_cur = STACK_MAX;
	MUST(setrlimit(RLIMIT_STACK, &limit) == 0);
	/* The kernel puts the program's name at the top of the stack. */
	return page_end(getauxval(AT_EXECFN) - limit.rlim_cur);
}

/* memcpy and its like leave the last bytes that they have moved there. */
static void wipe_vector_registers(void)
{
#ifdef __x86_64__
	if (__builtin_cpu_supports("avx512f"))
		__asm__ volatile(".irp n,16,17,18,19,20,21,22,23,24,25,26,27,"
				 "28,29,30,31\n"
				 "vpxord %zmm\\n, %zmm\\n, %zmm\\n\n"
				 ".endr");
	if (__builtin_cpu_supports("avx"))
		__asm__ volatile("vzeroall" ::
					 : "xmm0", "xmm1", "xmm2", "xmm3",
					   "xmm4", "xmm5", "xmm6", "xmm7",
					   "xmm8", "xmm9", "xmm10", "xmm11",
					   "xmm12", "xmm13", "xmm14", "xmm15");
#endif
}

/* Returns the lowest address that it has overwritten. */
static __attribute__((noinline, no_sanitize_address)) uintptr_t overwrite(void)
{
	char area[STACK_OVERWRITTEN];

	explicit_bzero(area, sizeof(area));
	return (uintptr_t)__builtin_frame_address(0) - sizeof(area);
}

void wipe_after_job(uintptr_t stack_end)
{
	uintptr_t rest = page_end(overwrite());

	/* ENOMEM only says that the stack has not grown so far. */
	if (rest > stack_end)
		(void)madvise((void *)stack_end, rest - stack_end,
			      MADV_DONTNEED);
	wipe_vector_registers();
}
