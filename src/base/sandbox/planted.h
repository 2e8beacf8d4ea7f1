/*
 * Bugs for tests to reach. They exist only with --enable-faults, and only act
 * with MURDER_TUNE=planted_bugs=1.
 *
 * PLANTED_BUG("charset", text) misbehaves, in whatever process calls it, if the
 * text contains "charset-crashes", "charset-loops" or "charset-allocates".
 */
#ifndef BASE_SANDBOX_PLANTED_H
#define BASE_SANDBOX_PLANTED_H

#include "base/slice.h"

/* What the macro calls. */
void planted_bug(const char *site, struct slice text);

#ifdef ENABLE_FAULTS
#define PLANTED_BUG(site, text) planted_bug(site, text)
#else
#define PLANTED_BUG(site, text) ((void)0)
#endif

#endif
