/*
 * Folders, items and problems of an import (import_plan.h).
 */
#include "cmd/import/import_plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/text/printable.h"
#include "formats/folder.h"

#define ITEMS_FIRST 16

/* A mailbox must still be able to take new mail. */
#define UIDNEXT_MAX (UINT32_MAX - (1u << 20))

/* ---- folders ---- */

static struct plan_folder *folder_of(const struct tree_node *node)
{
	return node ? TREE_ENTRY((uintptr_t)node, struct plan_folder, node)
		    : NULL;
}

static int by_path(const void *left, const void *right)
{
	const struct plan_folder *a = left;
	const struct plan_folder *b = right;
	int order = slice_cmp(a->path, b->path);

	return order ? order : compare_numbers(a->serial, b->serial);
}

void plan_init(struct plan *plan, struct ctl *ctl, const char *mailbox,
	       const struct ctl_import_options *options)
{
	*plan = (struct plan){
		.ctl = ctl,
		.options = options,
		.mailbox = mailbox,
		.subscribed = json_object(),
		.listed = json_object(),
		.problems = json_array(),
	};
	source_init(&plan->source, ctl);
	tree_init(&plan->folders, by_path,
		  TREE_WHOLE(struct plan_folder, node));
	plan_folder(plan, SLICE_NONE, SLICE_NONE)->wanted = true;
}

void plan_fini(struct plan *plan)
{
	PLAN_FOREACH (plan, folder)
		mem_free(folder->items);
	json_decref(plan->subscribed);
	json_decref(plan->listed);
	json_decref(plan->problems);
	source_fini(&plan->source);
}

struct plan_folder *plan_first(const struct plan *plan)
{
	return folder_of(tree_first(&plan->folders));
}

struct plan_folder *plan_next(const struct plan_folder *folder)
{
	return folder_of(tree_next(&folder->node));
}

static struct plan_folder *insert(struct plan *plan, struct slice path,
				  struct slice label, unsigned serial)
{
	struct arena *arena = &plan->source.arena;
	struct plan_folder *folder = ARENA_NEW(arena, struct plan_folder);
	struct tree_node *equal;

	folder->path = arena_slice(arena, path);
	folder->label = arena_slice(arena, label);
	folder->serial = serial;
	equal = tree_insert(&plan->folders, &folder->node);
	return equal ? folder_of(equal) : folder;
}

struct plan_folder *plan_folder(struct plan *plan, struct slice path,
				struct slice label)
{
	struct buf finished = { 0 };
	struct plan_folder *folder;

	buf_add_slice(&finished, path);
	folder_path_finish(&finished);
	folder = insert(plan, buf_slice(&finished), label, 0);
	buf_fini(&finished);
	return folder;
}

struct plan_folder *plan_folder_apart(struct plan *plan, struct slice path,
				      struct slice label, const char *refusal)
{
	struct plan_folder *folder = insert(plan, path, label, ++plan->serials);

	folder->refusal = refusal;
	return folder;
}

struct plan_folder *plan_claim(struct plan *plan, struct plan_folder *folder,
			       const struct source_file *container)
{
	struct buf path = { 0 };
	const char *refusal;

	if (!folder->filled_by || plan->options->no_folders) {
		folder->filled_by = container;
		return folder;
	}
	source_path(folder->filled_by, &path);
	refusal = arena_printf(&plan->source.arena,
			       "%s has the same folder name; import this one "
			       "separately and name the folder with --folder",
			       buf_cstr(&path));
	buf_fini(&path);
	return plan_folder_apart(plan, container->name, container->name,
				 refusal);
}

/* ---- items ---- */

struct plan_item *plan_add(struct plan *plan, struct plan_folder *folder,
			   struct source_file *file, enum item_kind kind,
			   const struct format_flags *flags)
{
	struct plan_item *item;

	if (folder->count == folder->room) {
		folder->room = folder->room ? 2 * folder->room : ITEMS_FIRST;
		folder->items = mem_realloc(folder->items,
					    folder->room * sizeof(*item));
	}
	item = &folder->items[folder->count++];
	*item = (struct plan_item){
		.file = file,
		.kind = kind,
		.date_s = file->modified_s,
	};
	if (flags) {
		item->flags = flags->system;
		folder->lost_keywords += flags->lost;
	}
	if (flags && flags->count > 0)
		item->keywords = arena_slice(&plan->source.arena,
					     buf_slice(&flags->keywords));
	folder->wanted = true;
	plan->bytes += file->size;
	return item;
}

static int by_order(const void *a, const void *b)
{
	const struct plan_item *left = a;
	const struct plan_item *right = b;

	for (size_t i = 0; i < ARRAY_LEN(left->order); i++)
		if (left->order[i] != right->order[i])
			return left->order[i] < right->order[i] ? -1 : 1;
	/* An arena's copies end in a NUL. */
	return strverscmp((const char *)left->file->name.data,
			  (const char *)right->file->name.data);
}

void plan_sort(struct plan_folder *folder, size_t first)
{
	if (first < folder->count)
		qsort(folder->items + first, folder->count - first,
		      sizeof(*folder->items), by_order);
}

void plan_number(struct plan_folder *folder, size_t first, uint32_t uidvalidity,
		 uint64_t uidnext)
{
	bool keeps = false;
	uint32_t last = 0;

	if (folder->uidvalidity != 0 && first > 0) {
		/* The first source has the say. */
	} else if (first > 0) {
		folder->uids_lost = "other mail is imported into it first";
	} else if (uidvalidity == 0) {
		folder->uids_lost = "the source's UIDVALIDITY is unreadable";
	} else if (uidnext > UIDNEXT_MAX) {
		folder->uids_lost = "the source has almost no UIDs left";
	} else {
		keeps = true;
	}
	if (first == 0) {
		folder->uidvalidity = keeps ? uidvalidity : 0;
		folder->uidnext = keeps ? (uint32_t)uidnext : 0;
	}
	if (keeps)
		folder->uids_lost = NULL;
	for (size_t i = first; i < folder->count; i++) {
		struct plan_item *item = &folder->items[i];

		if (!keeps || item->uid <= last || item->uid >= uidnext)
			item->uid = 0;
		else
			last = item->uid;
	}
}

/* ---- problems ---- */

json_t *plan_text(struct slice text)
{
	struct buf safe = { 0 };
	json_t *string;

	printable_add(text, &safe);
	string = json_string(buf_cstr(&safe));
	buf_fini(&safe);
	return string;
}

static bool is_reported(const struct plan *plan, const json_t *problem)
{
	for (size_t i = 0; i < json_array_size(plan->problems); i++)
		if (json_equal(json_array_get(plan->problems, i), problem))
			return true;
	return false;
}

void plan_warn(struct plan *plan, const struct source_file *file, bool serious,
	       const char *fmt, ...)
{
	struct buf path = { 0 };
	struct buf text = { 0 };
	json_t *problem;
	va_list args;

	source_path(file, &path);
	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	problem = json_pack("{s:o, s:o}", "path", plan_text(buf_slice(&path)),
			    "text", plan_text(buf_slice(&text)));
	if (!plan->restarted || !is_reported(plan, problem)) {
		ctl_end_progress(plan->ctl);
		(void)tell("%s: %s", ctl_text(problem, "path"),
			   ctl_text(problem, "text"));
		json_array_append(plan->problems, problem);
	}
	json_decref(problem);
	plan->failed |= serious;
	buf_fini(&path);
	buf_fini(&text);
}

void plan_skip(struct plan *plan, struct plan_folder *folder,
	       const struct source_file *file, enum skip why,
	       const char *detail)
{
	static const struct {
		const char *text;
		bool serious;
	} reasons[] = {
#define X(name, key, text, serious) { text, serious },
		SKIP_LIST(X)
#undef X
	};

	folder->skipped[why]++;
	if (detail)
		plan_warn(plan, file, reasons[why].serious, "%s", detail);
	else if (reasons[why].serious || why == SKIP_EMPTY)
		plan_warn(plan, file, reasons[why].serious, "%s, not imported",
			  reasons[why].text);
}

/* ---- subscriptions ---- */

struct subscribing {
	struct plan *plan;
	struct slice top;
};

static void add_key(json_t *set, struct slice key)
{
	json_object_setn_new_nocheck(set, key.len ? (const char *)key.data : "",
				     key.len, json_true());
}

static bool has_key(const json_t *set, struct slice key)
{
	return json_object_getn(set, key.len ? (const char *)key.data : "",
				key.len);
}

static void add_subscribed(void *arg, struct slice path)
{
	const struct subscribing *subscribing = arg;
	struct buf whole = { 0 };

	buf_add_slice(&whole, subscribing->top);
	if (whole.len > 0 && path.len > 0)
		buf_add_octet(&whole, '/');
	buf_add_slice(&whole, path);
	add_key(subscribing->plan->subscribed, buf_slice(&whole));
	buf_fini(&whole);
}

void plan_subscribe(struct plan *plan, const struct source_file *file,
		    enum folder_list list, struct slice top)
{
	struct subscribing subscribing = { plan, top };
	struct source_view view = { 0 };
	const char *error = source_read(&plan->source, file, SIZE_MAX, &view);

	if (error) {
		plan_warn(plan, file, false, "%s", error);
	} else {
		add_key(plan->listed, top);
		folder_subscriptions(view.bytes, list, add_subscribed,
				     &subscribing);
	}
	source_view_fini(&view);
}

json_t *plan_subscription(const struct plan *plan,
			  const struct plan_folder *folder)
{
	struct slice path = folder->path;

	if (has_key(plan->subscribed, path))
		return json_true();
	for (size_t len = 0; len <= path.len; len++)
		if ((len == 0 || len == path.len || path.data[len] == '/') &&
		    has_key(plan->listed, slice_first(path, len)))
			return json_false();
	return NULL;
}
