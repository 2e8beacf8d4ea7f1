/*
 * The URLs that push subscriptions may have. The syntax is a small part of RFC
 * 3986, which an HTTP library cannot read as naming another host.
 */
#ifndef JMAP_PUSH_URL_H
#define JMAP_PUSH_URL_H

#include "base/slice.h"

#define JMAP_PUSH_URL_MAX 2048 /* bytes */

/*
 * The one of `hosts` that an https URL leads to; or NULL. Each is "host:port",
 * or "host" for port 443.
 */
const char *jmap_push_host_of(struct slice url, char *const *hosts,
			      size_t count);

#endif
