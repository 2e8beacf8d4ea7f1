/*
 * What a sharee sees of a calendar object, and what a sharee's PUT changes.
 *
 * The stored object is the owner's. Its alarms, their dismissal and its
 * transparency are personal data. Each sharee has a separate text with their
 * own. See docs/design/dav-personal.md.
 */
#ifndef VOBJECT_PERSONAL_H
#define VOBJECT_PERSONAL_H

#include "base/buf.h"
#include "vobject/vobject.h"

/* Bytes of one sharee's data: for an object, more for each override, in all. */
#define VOBJECT_PERSONAL_BYTES 4096u
#define VOBJECT_PERSONAL_OVERRIDE_BYTES 1024u
#define VOBJECT_PERSONAL_MAX (256u << 10)

/* Bytes of a view after which its remaining overrides get no alarms. */
#define VOBJECT_VIEW_MAX (12u << 20)

/* A stored object, and how one user sees it. */
struct vobject_shared {
	struct slice stored;   /* empty: there is none yet */
	struct slice personal; /* from vobject_edit; may be empty */
};

/*
 * Appends the object as the user sees it: the stored bytes, if nothing differs.
 * `*redacted_r`: details were left out. ERR_INVALID: it cannot be parsed, and
 * nothing is appended.
 */
must_use enum err vobject_view(const struct vobject_shared *shared,
			       struct buf *out, bool *redacted_r);

/* Whether the text has the mark that vobject_view puts on what it redacts. */
bool vobject_is_redacted(struct slice text);

/* How a PUT differs from the user's view, apart from personal data. */
enum vobject_change {
	VOBJECT_SAME,      /* in time stamps and the order of lines at most */
	VOBJECT_REWRITTEN, /* as clients rewrite whatever they save */
	VOBJECT_CHANGED,
};

/* Zero it at first. Call vobject_edit_fini, also after an error. */
struct vobject_edit {
	enum vobject_change change;
	struct buf stored;   /* what was sent, with the owner's personal data */
	struct buf personal; /* the user's; never empty */
	bool personal_changed;
};

/*
 * Splits a valid object that a sharee has sent. ERR_TOO_BIG: its personal data
 * is above the limits. ERR_INVALID: a text cannot be parsed.
 */
must_use enum err vobject_edit(const struct vobject_shared *shared,
			       struct slice sent, struct vobject_edit *edit);
void vobject_edit_fini(struct vobject_edit *edit);

struct vcomp;

/* By the component's own properties, not by those of its series or object. */
bool vobject_is_private(const struct vcomp *comp);

#endif
