/*
 * Which version of vCard a request asks for (RFC 6352 5.1.1 and 10.4).
 */
#ifndef DAV_NEGOTIATE_H
#define DAV_NEGOTIATE_H

#include "dav/request.h"

/*
 * Returns `select`, which may be NULL, with that version added. The version is
 * that of the address-data element in the body, else that of the Accept field.
 */
const struct vobject_select *dav_negotiate(struct dav_request *request,
					   const struct vobject_select *select);

#endif
