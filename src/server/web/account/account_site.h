/*
 * The account page on the DAV listeners (docs/design/account.md).
 */
#ifndef SERVER_ACCOUNT_ACCOUNT_SITE_H
#define SERVER_ACCOUNT_ACCOUNT_SITE_H

#include "server/protocols/http/http_page.h"

extern const struct http_page account_page;

/* The files of page/, each ended by a 0 byte. */
extern const unsigned char account_site_file_html[];
extern const unsigned char account_site_file_css[];
extern const unsigned char account_site_file_js[];

#endif
