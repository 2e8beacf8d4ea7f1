/*
 * The administrator's page: constant files under /admin. They hold no data, and
 * their script uses only the REST API (docs/design/http.md). /admin/state
 * reports whether the node has a majority.
 */
#ifndef SERVER_ADMIN_SITE_H
#define SERVER_ADMIN_SITE_H

#include "http/host.h"

/* For a listener of monitor.h. */
extern const struct http_service admin_site;

/* The files of page/, each ended by a 0 byte. local.mk generates them. */
extern const unsigned char admin_site_file_html[];
extern const unsigned char admin_site_file_css[];
extern const unsigned char admin_site_file_js[];
extern const unsigned char admin_site_file_accounts[];
extern const unsigned char admin_site_file_api[];
extern const unsigned char admin_site_file_certificate[];
extern const unsigned char admin_site_file_cluster[];
extern const unsigned char admin_site_file_dns[];
extern const unsigned char admin_site_file_erasures[];
extern const unsigned char admin_site_file_helpdesk[];
extern const unsigned char admin_site_file_history[];
extern const unsigned char admin_site_file_lock[];
extern const unsigned char admin_site_file_own_login[];
extern const unsigned char admin_site_file_queue[];
extern const unsigned char admin_site_file_ui[];
extern const unsigned char admin_site_file_users[];
extern const unsigned char admin_site_file_words[];

#endif
