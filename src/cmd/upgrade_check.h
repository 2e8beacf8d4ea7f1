/*
 * The part of `murderd --check` that asks whether this release could serve
 * after a restart of this node alone.
 */
#ifndef CMD_UPGRADE_CHECK_H
#define CMD_UPGRADE_CHECK_H

#include "base/buf.h"

struct settings;

/* Appends the reason and the remedy if it could not. Changes nothing. */
void upgrade_check_cluster(const struct settings *settings, struct buf *why);

#endif
