/*
 * Limits of updated results and of ESEARCH.
 */
#ifndef IMAP_SORT_SEARCH_LIMITS_H
#define IMAP_SORT_SEARCH_LIMITS_H

/* Results that one session can have updated. */
#define CONTEXTS_MAX 16

/* Mailboxes of one ESEARCH. */
#define MULTISEARCH_MAILBOXES_MAX 10000

#endif
