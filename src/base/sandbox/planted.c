/*
 * The crash is a stack overflow, which is the hardest to record.
 */
#include "base/sandbox/planted.h"

#ifdef ENABLE_FAULTS

#include <stdio.h>

#include "base/fault.h"
#include "base/mem.h"

#define FRAME_SIZE 1024
#define LEAK_SIZE ((size_t)768 << 20) /* more than a worker may have */
#define WORD_MAX 64

static size_t descend(const volatile char *above, size_t depth)
{
	volatile char frame[FRAME_SIZE] = { *above };

	return depth > 0 ? descend(frame, depth - 1) + (frame[0] != 0) : 0;
}

static bool has(struct slice text, const char *site, const char *bug)
{
	char word[WORD_MAX];

	(void)snprintf(word, sizeof(word), "%s-%s", site, bug);
	return memmem(text.data, text.len, word, strlen(word)) != NULL;
}

void planted_bug(const char *site, struct slice text)
{
	if (text.len == 0 || !TUNED(planted_bugs, 0))
		return;
	if (has(text, site, "crashes"))
		(void)descend("", SIZE_MAX);
	while (has(text, site, "loops"))
		continue;
	while (has(text, site, "allocates"))
		*(volatile char *)mem_alloc(LEAK_SIZE) = 1;
}

#endif
