/*
 * Answers the HTTP-01 challenge (RFC 8555 section 8.3) of whichever node is
 * ordering a certificate. Any other path gets 404.
 */
#ifndef SERVER_CERTIFICATE_CHALLENGE_H
#define SERVER_CERTIFICATE_CHALLENGE_H

#include "server/protocols/http/http_page.h"

extern const struct http_page acme_challenge_page;

#endif
