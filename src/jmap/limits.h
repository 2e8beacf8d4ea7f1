/*
 * The limits of JMAP requests. The session object advertises the first ones.
 */
#ifndef JMAP_LIMITS_H
#define JMAP_LIMITS_H

#define JMAP_REQUEST_MAX 10000000 /* bytes of an API request */
#define JMAP_CALLS_MAX 64
#define JMAP_CONCURRENT_MAX 4 /* more requests of one user wait */
#define JMAP_GET_MAX 4096     /* objects of one call */
#define JMAP_SET_MAX 500
#define JMAP_POSTPONED_MAX 8 /* times that an item waits for the others */
#define JMAP_MAILBOXES_PER_EMAIL_MAX 1000
#define JMAP_MAILBOX_NAME_MAX 200 /* bytes */

/* A parsed value takes about 100 bytes, however short its text is. */
#define JMAP_VALUES_MAX 200000
#define JMAP_DEPTH_MAX 128
#define JMAP_ID_MAX 255         /* bytes */
#define JMAP_REFERENCES_MAX 256 /* to results, in one request */
/* Bytes of blobs and drafts that one request reads and writes. */
#define JMAP_LOADED_MAX ((uint64_t)1 << 30)

#define JMAP_RESPONSE_MAX (32u * 1024 * 1024) /* bytes */
#define JMAP_CHANGES_MAX 2000 /* ids in the response of one /changes */
#define JMAP_QUERY_MAX 10000  /* ids in the response of one /query */
#define JMAP_NEWEST_MAX \
	200 /* that a query lists before the index is complete */
#define JMAP_QUERY_BYTES_MAX (96u * 1024 * 1024) /* of a query's matches */
#define JMAP_CONDITIONS_MAX 256                  /* of a filter */
#define JMAP_TEXT_CONDITIONS_MAX 32              /* among those */
#define JMAP_TERMS_MAX 32                        /* words of one of them */
#define JMAP_THREAD_KEYWORDS_MAX 32 /* that a query tests in whole threads */
#define JMAP_COMPARATORS_MAX 16
#define JMAP_BLOB_DEPTH_MAX 8 /* attached messages within each other */
#define JMAP_KEYWORDS_MAX 128 /* of an email in a request */
#define JMAP_KEYWORD_MAX 100  /* bytes */
#define JMAP_RECIPIENTS_MAX 200
#define JMAP_SENDERS_MAX 16    /* of one submission, that are looked up */
#define JMAP_IDENTITIES_MAX 32 /* that a user has made or changed */

#endif
