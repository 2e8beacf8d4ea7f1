/*
 * Lists or closes the logged-in connections of the whole cluster, for
 * `murderctl session list` and `kick`. It needs no majority.
 *
 * The node of the command (admin_sessions.c) asks each member for one page
 * after the other; a member (sessions.c) fills a page on one session loop.
 *
 *   question  u64 id, u8 kick, u64 user id, bytes user, u32 loop, u64 after
 *   answer    u64 id, u8 more, u32 loop, u64 after, a JSON array
 *
 * `loop` and `after` say where the page starts, and in an answer where the next
 * one does. Messages may be lost or repeated. All calls are for the main loop.
 */
#ifndef SERVER_SESSIONS_H
#define SERVER_SESSIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/slice.h"

/* In one result. A list stops there; a kick goes on and counts. */
#define SESSIONS_LISTED_MAX 50000

struct node;

struct sessions {
	struct list surveys; /* of survey.c */
	unsigned pages;      /* being filled */
};

struct sessions *sessions_new(struct node *node);
bool sessions_are_busy(const struct sessions *sessions);
void sessions_free(struct sessions **sessionsp);

/* TOLD_SESSIONS_ASKED; `from` may be this node. */
void sessions_on_question(struct node *node, uint32_t from,
			  struct slice payload);

#endif
