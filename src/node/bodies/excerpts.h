/*
 * Runs a job of the sandbox on excerpts of messages (mail/excerpt.h).
 */
#ifndef NODE_BODIES_EXCERPTS_H
#define NODE_BODIES_EXCERPTS_H

#include "mail/excerpt.h"

/*
 * Blocks, and advances `done`. It returns after an excerpt has failed, which
 * may have taken long; call it again for the rest. `user` is as in struct
 * inspection. ERR_UNAVAILABLE: there is no worker now.
 */
must_use enum err excerpts_run(struct excerpts *batch, uint64_t user);

#endif
