/*
 * What a worker may do: compute, allocate, and talk to its node.
 */
#ifndef IO_SANDBOX_JAIL_H
#define IO_SANDBOX_JAIL_H

#include "base/buf.h"

/* For good. If the kernel lacks a means, `warning` says so. */
void jail_enter(struct buf *warning);

#endif
