/*
 * LDAP search filters (RFC 4515) from a pattern such as "(uid=%u)".
 *
 * As in Dovecot, %u is a user's name, %n its local part, %d its domain, and %%
 * a percent sign.
 */
#ifndef BASE_LDAP_FILTER_H
#define BASE_LDAP_FILTER_H

#include "base/buf.h"
#include "base/slice.h"

/* What is wrong with a pattern, as static text to follow its name; or NULL. */
const char *ldap_filter_fault(struct slice pattern);

/* Is it an attribute's name or OID, with or without options? */
bool ldap_filter_is_attribute(struct slice name);

/* Appends `value` so that no byte of it has a meaning in a filter. */
void ldap_filter_escape(struct slice value, struct buf *out);

/* Appends "(attribute=value)", with the value escaped. */
void ldap_filter_equal(const char *attribute, struct slice value,
		       struct buf *out);

/* Appends the filter for one user. The pattern has no fault. */
void ldap_filter_for_user(struct slice pattern, struct slice user,
			  struct buf *out);

/* The same, but a pattern that would ignore the domain gets it with %n. */
void ldap_filter_for_address(struct slice pattern, struct slice address,
			     struct buf *out);

/* Does the pattern compare names with this attribute only, and as a whole? */
bool ldap_filter_only_compares(struct slice pattern, struct slice attribute);

/* Is it one filter, without variables? */
bool ldap_filter_is_constant(struct slice pattern);

/* The end of a DN from its first "dc=" on; all of it if there is none. */
const char *ldap_dn_domain(const char *dn);

/* Appends the filter that matches any user whom the pattern admits. */
void ldap_filter_for_all(struct slice pattern, struct buf *out);

#endif
