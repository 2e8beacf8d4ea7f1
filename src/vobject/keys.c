/*
 * Keys and words (keys.h). This follows the tests of match.c.
 */
#include "vobject/keys.h"

#include "base/pack.h"
#include "vobject/query_state.h"

#define NAMES "FN N NICKNAME EMAIL TEL ORG SUMMARY"

/* ---- keys ---- */

/* As both collations that fold. A match of octets is one in ASCII too. */
static void add_key(struct vobject_query *query, const struct vprop *prop,
		    struct buf *out)
{
	struct slice ascii, unicode;

	buf_clear(&query->text);
	vtext_unescape(prop->value, &query->text);
	ascii = vquery_fold(VOBJECT_COLLATE_ASCII, false,
			    buf_slice(&query->text), &query->folded);
	unicode = vquery_fold(VOBJECT_COLLATE_UNICODE, false,
			      buf_slice(&query->text), &query->needle);
	buf_add_slice(out, ascii);
	if (!slice_eq(ascii, unicode))
		buf_add_slice(out, unicode);
	buf_add_octet(out, '\n');
}

static void add_keys(struct vobject_query *query, const struct vcomp *comp,
		     struct buf *uids, struct buf *names)
{
	for (const struct vprop *p = comp->props; p != NULL; p = p->next)
		if (VNAME_IS(p->name, "UID"))
			add_key(query, p, uids);
		else if (vname_in(p->name, NAMES))
			add_key(query, p, names);
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next)
		add_keys(query, c, uids, names);
}

enum err vobject_keys(struct vobject_query *query, struct slice text,
		      struct buf *uids, struct buf *names)
{
	struct vcal cal;
	enum err err = vquery_open(query, text, &cal);

	if (err == ERR_NONE)
		add_keys(query, cal.root, uids, names);
	return vquery_close(query, &cal, err);
}

/* ---- words: the functions return whether a match needs one of theirs ---- */

struct wording {
	bool is_card, only_uids;
	struct buf *words;
	struct buf folded;
};

static bool add_text(struct wording *w, const struct vobject_text_match *test)
{
	if (test->negate || test->text.len == 0)
		return false;
	pack_bytes(w->words,
		   vquery_fold(test->collation == VOBJECT_COLLATE_OCTET
				       ? VOBJECT_COLLATE_ASCII
				       : test->collation,
			       w->is_card, test->text, &w->folded));
	return true;
}

static bool add_prop(struct wording *w, const struct vobject_filter *filter)
{
	const struct vobject_text_match *t = filter->texts;

	if (filter->not_defined || filter->has_range || t == NULL ||
	    (filter->any_of && filter->params != NULL) ||
	    !(VNAME_IS(filter->name, "UID") ||
	      (!w->only_uids && vname_in(filter->name, NAMES))))
		return false;
	for (; t != NULL; t = t->next)
		if (add_text(w, t) != filter->any_of)
			return !filter->any_of;
	return filter->any_of;
}

/* With anyof all tests need words, and otherwise one. More do no harm. */
static bool add_comp(struct wording *w, const struct vobject_filter *filter)
{
	const struct vobject_filter *f;

	/* A view has its user's alarms, which may have UIDs too. */
	if (filter->not_defined ||
	    (w->only_uids && VNAME_IS(filter->name, "VALARM")))
		return false;
	for (f = filter->props; f != NULL; f = f->next)
		if (add_prop(w, f) != filter->any_of)
			return !filter->any_of;
	for (f = filter->comps; f != NULL; f = f->next)
		if (add_comp(w, f) != filter->any_of)
			return !filter->any_of;
	return filter->any_of &&
	       (filter->props != NULL || filter->comps != NULL);
}

void vobject_filter_words(const struct vobject_filter *filter, bool is_card,
			  bool only_uids, struct buf *words)
{
	struct wording w = { is_card, only_uids, words, { 0 } };

	if (!add_comp(&w, filter) || words->len > VOBJECT_WORDS_MAX)
		buf_clear(words);
	buf_fini(&w.folded);
}
