/*
 * Properties: which ones a request wants, and their values for one subject.
 * The live ones are computed by live.c; all others are stored on collections.
 */
#ifndef DAV_PROPERTIES_H
#define DAV_PROPERTIES_H

#include "dav/url.h"
#include "dav/xml.h"

#define DAV_WANTED_MAX 256 /* properties named in one request */
#define DAV_NESTED_MAX 16  /* inside one of an expand-property report */
#define DAV_LIVE_MAX 64    /* rows of dav_live_table */

#define DAV_TIMEZONE "{" NS_CALDAV "}calendar-timezone"

/* A resource's data that a response has left out, for its caller to add. */
struct dav_gap {
	size_t at; /* in the output */
	struct slice text;
};

/* What a response element is about. Any pointer may be NULL. */
struct dav_subject {
	struct dav_url url;
	const struct dav_principal *principal;
	const struct dav_collection *collection; /* also of a resource */
	const struct dav_resource *resource;
	struct dav_gap *gap; /* required with `resource` */
};

struct dav_selection;

/* What a live property is computed from. */
struct dav_value {
	const struct dav_subject *subject;
	const struct dav_selection *selection;
	const struct dav_selection *nested; /* replaces each href; or NULL */
	struct buf *out;
};

enum dav_live_flag {
	DAV_IN_ALLPROP = 1 << 0,
	DAV_WRITABLE = 1 << 1, /* a stored value replaces the computed one */
	DAV_ONLY_CALENDAR = 1 << 2,
	DAV_ONLY_ADDRESSBOOK = 1 << 3,
	DAV_IS_DATA = 1 << 4,
	DAV_IS_QUOTA = 1 << 5,
	DAV_NEEDS_COLLECTION = 1 << 6, /* also for a resource */
	DAV_IS_DELEGATION = 1 << 10,
	DAV_IS_SCHEDULING = 1 << 8, /* only while that is on */
};

struct dav_live {
	const char *ns;
	const char *name;
	unsigned types; /* enum dav_type: what has this property */
	unsigned flags;
	/* Appends the content and returns 200, or another status. */
	unsigned (*add)(const struct dav_value *value);
};

/* The table, which ends with a zeroed row. */
extern const struct dav_live dav_live_table[];

/* NULL: it is not a live property. */
const struct dav_live *dav_live_find(const char *ns, const char *name);

/* A property that a request names. */
struct dav_wanted {
	const struct dav_live *live;
	struct slice key;   /* as in struct dav_property */
	struct slice start; /* its start tag without the ">" */
	struct slice end;
	const struct dav_selection *nested;
};

struct dav_selection {
	struct slice user;
	struct dav_wanted *wanted;
	size_t count;
	bool all;        /* allprop or propname: stored properties too */
	bool names_only; /* propname */
	bool minimal;    /* leave out the properties that do not exist */
	size_t named;    /* the first ones, which the request has named */
	unsigned flags;  /* those of all live properties among them */
	bool scheduling; /* it is on */
	bool has_quota;
	uint64_t quota_used, quota_limit;
	/* Only if the target is the user's own principal. */
	const struct dav_ask_delegates *delegation;
};

/* Fills in the name of a property. `name` must be a valid XML name. */
struct dav_wanted dav_wanted_of(const char *ns, const char *name,
				struct arena *arena);

/*
 * Reads the prop, allprop or propname child of `parent`. Without one, or with a
 * NULL parent, it is allprop. False: it names more than DAV_WANTED_MAX.
 */
must_use bool dav_select(struct dav_selection *selection,
			 const struct xml_node *parent, struct arena *arena);

/* The same for an expand-property element. False: too many, or a bad name. */
must_use bool dav_select_expanded(struct dav_selection *selection,
				  const struct xml_node *report,
				  struct arena *arena);

/* Appends a response element. `href` is its text; empty: the subject's URL. */
void dav_add_response(const struct dav_selection *selection,
		      const struct dav_subject *subject, struct slice href,
		      struct buf *out);

/* Appends an href element, and a status element. */
void dav_add_href(const struct dav_url *url, struct buf *out);
void dav_add_status(unsigned status, struct buf *out);

/* An href, or in an expand-property report the response that replaces it. */
unsigned dav_add_link(const struct dav_value *value, struct dav_url url);

/* The user's own value if there is one, else the owner's, else NULL. */
const struct dav_property *dav_stored(const struct dav_collection *collection,
				      struct slice key);

/* Whether the user owns the collection or home set. */
bool dav_is_own(const struct dav_collection *collection, struct slice user);

/* Its calendar-user-type. */
struct slice dav_user_type(const struct dav_principal *principal);

/* The media type of the resources in a collection of this kind. */
const char *dav_media_type(enum dav_kind kind);

/* ---- acl.c ---- */

/* The values of the properties with these names. */
unsigned dav_add_current_user_privilege_set(const struct dav_value *value);
unsigned dav_add_supported_privilege_set(const struct dav_value *value);
unsigned dav_add_acl(const struct dav_value *value);

/* The rights of an element such as DAV:read; 0 if it is unknown or NULL. */
uint32_t dav_privilege_rights(const struct xml_node *privilege);

/* Adds the rights that go with those of the entry. */
void dav_ace_complete(struct dav_ace *ace);

/* A user with such a name would be read as something else in an ACL. */
bool dav_is_reserved_name(struct slice user);

/* The principal that an identifier names; DAV_NOWHERE for "anyone". */
struct dav_url dav_principal_of(struct slice identifier, struct slice owner);

/* ---- proppatch.c ---- */

/* Writes the stored form of DAV_COMPONENTS into the empty `value`. */
void dav_read_components(const struct xml_node *node, struct buf *value);

/* ---- report.c ---- */

/* The value of the property with this name. */
unsigned dav_add_supported_report_set(const struct dav_value *value);

#endif
