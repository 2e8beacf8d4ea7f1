/*
 * What a worker may do: compute, allocate, and talk to its node.
 */
#ifndef IO_SANDBOX_JAIL_H
#define IO_SANDBOX_JAIL_H

#include "base/buf.h"

/*
 * For good. If the kernel lacks a means, `warning` says only that. With
 * `traps_open`, an attempt to open a file raises SIGSYS.
 */
void jail_enter(bool traps_open, struct buf *warning);

#endif
