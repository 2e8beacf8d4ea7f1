/*
 * The scheduling inbox and outbox, and the properties of RFC 6638. Private to
 * this folder.
 */
#ifndef DAV_SCHEDULING_H
#define DAV_SCHEDULING_H

#include "dav/request.h"

/* Before the body is read: refuses what the two boxes do not allow. */
must_use bool dav_box_check(struct dav_request *request);

/* The port returns the ACL of the home set, which is not that of a box. */
void dav_box_hide_acl(struct dav_collection *inbox);

/* A free-busy request to the outbox. */
void dav_post_outbox(struct dav_request *request);

/* Any report on the outbox finds nothing. */
void dav_report_outbox(struct dav_request *request);

/* Ends the listing of a home set, with the boxes if it has them. */
void dav_list_boxes(struct dav_request *request);

/* The calendar that a new DAV_DEFAULT_CALENDAR names; empty: it is invalid. */
struct slice dav_read_default_calendar(struct dav_request *request,
				       const struct xml_node *property);

#endif
