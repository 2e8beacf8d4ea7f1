/*
 * The account page as a site of the DAV listeners (docs/design/account.md).
 */
#ifndef SERVER_ACCOUNT_ACCOUNT_SITE_H
#define SERVER_ACCOUNT_ACCOUNT_SITE_H

#include "server/protocols/dav/dav_site.h"

/* For struct dav_site. */
bool account_site_has(const struct settings *settings, struct slice path);
void account_site_serve(struct dav_site_request *request);

/* The files of page/, each ended by a 0 byte. */
extern const unsigned char account_site_file_html[];
extern const unsigned char account_site_file_css[];
extern const unsigned char account_site_file_js[];

#endif
