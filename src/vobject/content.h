/*
 * The syntax that iCalendar and vCard share: folded content lines (RFC 5545
 * 3.1, RFC 6350 3.3), nested by BEGIN and END. Values are kept as written, so
 * what is not understood is not changed either.
 */
#ifndef VOBJECT_CONTENT_H
#define VOBJECT_CONTENT_H

#include "base/arena.h"
#include "base/buf.h"
#include "vobject/vobject.h"

/* The slices point into the parsed text or into the arena. */
struct vprop {
	struct vprop *next;
	struct slice text; /* the whole line, unfolded */
	struct slice group, name;
	struct slice params; /* each starts with ';' */
	struct slice value;
	unsigned line;
};

struct vcomp {
	struct vcomp *next;
	struct slice name;
	struct vprop *props;
	struct vcomp *comps;
	unsigned line;
};

#define VOBJECT_PRODID "-//Murder//Murder//EN"

#define VNAME_IS(name, literal) slice_eq_nocase(name, SLICE_LIT(literal))

/* Ignores case. `words` are separated by spaces; "X-*" matches a prefix. */
bool vname_in(struct slice word, const char *words);

/* Fills in the problem, unless it has one already. Returns false. */
bool vproblem(struct vobject_problem *problem, const char *precondition,
	      unsigned line, const char *fmt, ...) printf_like(4, 5);

/* For "%.*s" in a problem: the start of a value from the input. */
#define VQUOTE(s) SLICE_FMT(slice_first(s, 48))

struct vreader {
	struct slice rest;
	unsigned lines; /* physical lines consumed */
};

/* Skips a byte order mark. */
struct vreader vreader_of(struct slice text);

/* The next line that is not blank, still folded. False at the end. */
bool vreader_next(struct vreader *reader, struct slice *folded_r,
		  unsigned *line_r);

struct slice vline_unfold(struct arena *arena, struct slice folded);

/* Splits an unfolded line. False: it is not a content line. */
bool vprop_parse(struct slice text, struct vprop *prop_r);

/* Builds one component. Set the first three members, and zero the rest. */
struct vparser {
	struct arena *arena;
	const char *invalid;
	struct vobject_problem *problem;
	struct vcomp *root;
	unsigned depth;
	struct vparser_open {
		struct vcomp *comp, **comps_end;
		struct vprop **props_end;
	} open[VOBJECT_DEPTH_MAX];
};

/* Takes an unfolded line. `depth` is 0 again after the last. */
bool vparser_line(struct vparser *p, struct slice text, unsigned line);

/*
 * Parses exactly one component. NULL with a problem: `invalid` is the
 * precondition for bad syntax.
 */
struct vcomp *vcomp_parse(struct arena *arena, struct slice text,
			  const char *invalid, struct vobject_problem *problem);

/* The first property of that name, or NULL. */
const struct vprop *vcomp_prop(const struct vcomp *comp, const char *name);

/* Its value without surrounding blanks; empty if there is none. */
struct slice vcomp_value(const struct vcomp *comp, const char *name);

/* Takes the next parameter off `params`. A bare word has a NULL value. */
bool vparam_next(struct slice *params, struct slice *name_r,
		 struct slice *value_r);

/* The first parameter of that name, without quotes; else empty. */
struct slice vprop_param(const struct vprop *prop, const char *name);

typedef void vcomp_tzid_fn(void *arg, struct vprop *prop, struct slice tzid);

/* Visits each property with a TZID parameter, also in nested components. */
void vcomp_each_tzid(const struct vcomp *comp, vcomp_tzid_fn *visit, void *arg);

/* Appends a TEXT value without its backslash escapes, or with them. */
void vtext_unescape(struct slice value, struct buf *out);
void vtext_escape(struct slice text, struct buf *out);

/* Append folded lines that end in CRLF. */
void vline_write(struct slice text, struct buf *out);
void vcomp_write_begin(const struct vcomp *comp, struct buf *out);
void vcomp_write_end(const struct vcomp *comp, struct buf *out);
void vcomp_write(const struct vcomp *comp, struct buf *out);

#endif
