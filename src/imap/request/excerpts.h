/*
 * The request for a job in this node's sandbox.
 */
#ifndef IMAP_REQUEST_EXCERPTS_H
#define IMAP_REQUEST_EXCERPTS_H

#include "imap/request/ask.h"
#include "mail/excerpt.h"

/* The answer may cover only the first excerpts, but at least one. */
struct imap_ask_excerpts {
	struct imap_ask ask;
	struct excerpts *batch;
};

#endif
