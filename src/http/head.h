/*
 * Collects the head of a request from input that arrives in pieces.
 */
#ifndef HTTP_HEAD_H
#define HTTP_HEAD_H

#include "http/request.h"

#define HTTP_HEAD_MS 10000 /* for a whole head, however it trickles in */
#define HTTP_IDLE_MS 75000 /* between requests; NGINX reuses for 60 s */

/*
 * Moves bytes from the front of `*in` to `head`, up to the empty line. Returns
 * 0 if more is needed, 200 if the head is complete, or the status with which
 * the request must be refused: 400, 414 or 431.
 */
must_use unsigned http_head_collect(struct buf *head, struct slice *in);

#endif
