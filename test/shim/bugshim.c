/*
 * Stands for any bug that a message can reach. Under LD_PRELOAD, converting
 * text with one of the words below ends the process.
 */
#include <dlfcn.h>
#include <iconv.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define FRAME_SIZE 1024

static size_t descend(const volatile char *above, size_t depth)
{
	volatile char frame[FRAME_SIZE] = { *above };

	return depth > 0 ? descend(frame, depth - 1) + (frame[0] != 0) : 0;
}

static bool has(char *const *in, const size_t *left, const char *word)
{
	return in && *in && memmem(*in, *left, word, strlen(word));
}

size_t iconv(iconv_t cd, char **inbuf, size_t *inbytesleft, char **outbuf,
	     size_t *outbytesleft)
{
	void *symbol = dlsym(RTLD_NEXT, "iconv");
	__typeof__(iconv) *next;

	if (has(inbuf, inbytesleft, "ABORTS"))
		abort();
	if (has(inbuf, inbytesleft, "OVERFLOWS"))
		return descend("", (size_t)-1);
	memcpy(&next, &symbol, sizeof(next));
	return next(cd, inbuf, inbytesleft, outbuf, outbytesleft);
}
