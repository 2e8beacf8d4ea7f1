/*
 * Search programs: what they need, and what their symbols mean.
 *
 * Binding walks the tree once, before the first match: sets become UIDs. A
 * range stays one range whatever gaps the view has in it, so a bound program is
 * no larger than its text.
 */
#include "imap/search.h"

#include "base/panic.h"
#include "imap/search_program.h"
#include "mail/match.h"

/* ---- what keys need ---- */

enum search_grade search_grade_of(enum search_key key)
{
	if (key == SEARCH_BODY || key == SEARCH_TEXT)
		return SEARCH_GRADE_BODY;
	if (key == SEARCH_HEADER)
		return SEARCH_GRADE_HEADER;
	return key >= SEARCH_SENTBEFORE ? SEARCH_GRADE_STRUCTURE
					: SEARCH_GRADE_ROW;
}

uint32_t search_wants_of(enum search_key key)
{
	if (search_grade_of(key) >= SEARCH_GRADE_STRUCTURE)
		return IMAP_ROWS_FIXED | IMAP_ROWS_STRUCTURE;
	if (key >= SEARCH_SAVEDBEFORE && key <= SEARCH_SAVEDSINCE)
		return IMAP_ROWS_FIXED | IMAP_ROWS_SAVED;
	/* Keys of the row that the immutable half of it decides. */
	if (key >= SEARCH_LARGER && key <= SEARCH_EMAILID)
		return IMAP_ROWS_FIXED;
	return 0;
}

bool imap_search_has_fuzzy(const struct imap_search *search)
{
	return search->has_fuzzy;
}

struct mail_needle *search_needle_new(const struct search_node *node)
{
	return node->text.is_fuzzy ? mail_needle_new_fuzzy(node->text.needle)
				   : mail_needle_new(node->text.needle);
}

/* ---- binding ---- */

struct binder {
	const struct imap_search_bind *bind;
	struct arena *arena;
	struct imap_view *numbered; /* bind->view; NULL until it is needed */
	size_t ranges;              /* bound so far */
};

static void add_seqs(struct binder *binder, const struct imap_seqset *set,
		     struct uidset *uids)
{
	const struct imap_view *view;
	struct uidset seqs = { 0 };

	if (!binder->numbered) {
		struct uidset all = { 0 };

		uidset_copy(&all, binder->bind->view);
		binder->numbered = imap_view_new(0, 0, 0, &all);
	}
	view = binder->numbered;
	imap_seqset_numbers(set, view->count, &seqs);
	if (view->count < UINT32_MAX)
		uidset_remove(&seqs, view->count + 1, UINT32_MAX);
	for (size_t i = 0; i < seqs.count; i++)
		uidset_add(uids, imap_view_uid(view, seqs.ranges[i].first),
			   imap_view_uid(view, seqs.ranges[i].last));
	uidset_fini(&seqs);
}

static void add_set(struct binder *binder, const struct search_node *node,
		    struct uidset *uids)
{
	const struct imap_seqset *set = &node->set.written;
	const struct uidset *view = binder->bind->view;

	if (view->count == 0)
		return;
	if (node->set.is_recent) {
		if (binder->bind->recent)
			uidset_copy(uids, binder->bind->recent);
	} else if (set->saved) {
		if (binder->bind->saved)
			uidset_copy(uids, binder->bind->saved);
	} else if (node->key == SEARCH_UIDS) {
		imap_seqset_numbers(set, view->ranges[view->count - 1].last,
				    uids);
	} else {
		add_seqs(binder, set, uids);
	}
}

static enum err bind_set(struct binder *binder, struct search_node *node)
{
	struct uidset uids = { 0 };

	add_set(binder, node, &uids);
	node->set.uids = imap_uids_in_arena(binder->arena, &uids);
	binder->ranges += uids.count;
	uidset_fini(&uids);
	return binder->ranges > IMAP_SEARCH_RANGES_MAX ? ERR_LIMIT : ERR_NONE;
}

/* Depth: SEARCH_DEPTH_MAX. */
static enum err bind_node(struct binder *binder, struct search_node *node)
{
	if (node->key == SEARCH_UIDS || node->key == SEARCH_SEQS)
		return bind_set(binder, node);
	for (struct search_node *child = node->child; child != NULL;
	     child = child->next) {
		enum err err = bind_node(binder, child);

		if (err != ERR_NONE)
			return err;
	}
	return ERR_NONE;
}

enum err imap_search_bind(struct imap_search *search, struct arena *arena,
			  const struct imap_search_bind *bind)
{
	struct binder binder = { .bind = bind, .arena = arena };
	enum err err = bind_node(&binder, search->root);

	if (binder.numbered)
		imap_view_unref(&binder.numbered);
	search->bound = err == ERR_NONE;
	search->now_s = bind->now_s;
	return err;
}

bool search_names_last_uid(const struct search_node *node)
{
	return node->key == SEARCH_UIDS && !node->set.written.saved &&
	       !node->set.is_recent &&
	       !imap_seqset_is_plain(&node->set.written);
}

/* Depth: SEARCH_DEPTH_MAX. */
static void advance_node(struct binder *binder, struct search_node *node)
{
	if (node->key == SEARCH_UIDS && !node->set.written.saved)
		(void)bind_set(binder, node); /* far below the limit */
	for (struct search_node *child = node->child; child != NULL;
	     child = child->next)
		advance_node(binder, child);
}

void imap_search_advance(struct imap_search *search, struct arena *arena,
			 const struct imap_search_bind *bind)
{
	struct binder binder = { .bind = bind, .arena = arena };

	MUST(search->bound);
	advance_node(&binder, search->root);
	search->now_s = bind->now_s;
}

/* Depth: SEARCH_DEPTH_MAX. */
static void visit_keywords(const struct search_node *node,
			   void (*visit)(void *arg, struct slice name),
			   void *arg)
{
	if (node->key == SEARCH_KEYWORD)
		visit(arg, node->keyword.name);
	for (node = node->child; node != NULL; node = node->next)
		visit_keywords(node, visit, arg);
}

void imap_search_each_keyword(const struct imap_search *search,
			      void (*visit)(void *arg, struct slice name),
			      void *arg)
{
	if (search->keywords > 0)
		visit_keywords(search->root, visit, arg);
}

bool imap_search_has_age(const struct imap_search *search)
{
	return search->has_age;
}

bool imap_search_has_last_uid(const struct imap_search *search)
{
	return search->has_last_uid;
}

bool imap_search_is_all(const struct imap_search *search)
{
	return search->root->key == SEARCH_TRUE;
}

uint32_t imap_search_wants(const struct imap_search *search)
{
	return search->wants;
}

bool imap_search_reads_bodies(const struct imap_search *search)
{
	return search->root->grade >= SEARCH_GRADE_HEADER;
}

bool imap_search_has_modseq(const struct imap_search *search)
{
	return search->has_modseq;
}
