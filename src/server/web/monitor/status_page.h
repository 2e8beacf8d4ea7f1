/*
 * The status page: three files from page/, and the data that its script polls.
 */
#ifndef SERVER_MONITOR_STATUS_PAGE_H
#define SERVER_MONITOR_STATUS_PAGE_H

#include "http/route.h"

/* The `owner` of each is a struct monitor_link. */
http_handler status_page_html;
http_handler status_page_css;
http_handler status_page_js;
http_handler status_page_data;

/* The files, each with a 0 at its end. local.mk generates their definitions. */
extern const unsigned char status_page_file_html[];
extern const unsigned char status_page_file_css[];
extern const unsigned char status_page_file_js[];

#endif
