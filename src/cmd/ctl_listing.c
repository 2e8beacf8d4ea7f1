/*
 * Printing a listing as it arrives (ctl_listing.h). The JSON of a listing that
 * is cut short stays unfinished, so that no parser takes it for complete.
 */
#include "cmd/ctl_listing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/text/json_split.h"
#include "base/text/printable.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "server/admin/admin_order.h"
#include "server/admin/admin_socket.h"

#define ITEM_DEPTH 3 /* the reply, its result, the array */

/* An item that waits to be sorted. */
struct kept {
	const struct admin_order *order;
	struct slice key;
	struct slice text;
};

struct printing {
	struct admin_filter filter;
	struct ctl *ctl;
	const struct ctl_listing *listing;
	struct json_split split;
	const struct ctl_column *columns;
	struct table table;
	bool is_dry;
	uint64_t count;
	size_t head_len; /* of the reply's line, before the first item */
	struct buf tail; /* of the result, after the last item */
	struct admin_order order;
	struct buf kept; /* of struct kept */
	struct arena texts;
};

static void put_json(struct slice text)
{
	struct buf shown = { 0 };

	printable_add_json(text, &shown);
	fputs(buf_cstr(&shown), stdout);
	buf_fini(&shown);
}

/* Prints what comes before the first item. */
static void begin_json(struct printing *printing)
{
	struct slice head = buf_slice(&printing->split.line);

	printing->head_len = head.len;
	if (printing->count == 0 && printing->kept.len == 0)
		put_json(slice_from(head, printing->split.prefix.len));
}

static void print_as_text(struct printing *printing, const json_t *item)
{
	const struct ctl_listing *listing = printing->listing;

	if (printing->count++ == 0 && listing->columns) {
		bool is_wide = listing->wide_key &&
			       json_object_get(item, listing->wide_key);

		printing->columns =
			is_wide ? listing->wide_columns : listing->columns;
		ctl_table_begin(&printing->table, printing->columns);
	}
	if (listing->columns)
		ctl_table_add(&printing->table, printing->columns, item);
	/* A sorted table is printed whole, so its columns can fit all rows. */
	if (listing->columns && (printing->order.key.len == 0 || listing->item))
		ctl_table_print(&printing->table);
	if (listing->take)
		listing->take(listing->state, item);
	else if (printing->is_dry && listing->dry_item)
		ctl_show(item, listing->dry_item);
	else if (listing->item)
		ctl_show(item, listing->item);
}

/* `item` is needed only for text. */
static void print_item(struct printing *printing, struct slice text,
		       json_t *item)
{
	if (printing->ctl->json) {
		if (printing->count++ > 0)
			putchar(',');
		put_json(text);
	} else {
		json_t *shown = ctl_printable_copy(item);

		print_as_text(printing, shown);
		json_decref(shown);
	}
}

static void keep_item(struct printing *printing, struct slice text,
		      const json_t *item)
{
	struct kept kept = { .order = &printing->order };
	struct buf key = { 0 };

	admin_order_key(kept.order, item, &key);
	kept.key = arena_slice(&printing->texts, buf_slice(&key));
	kept.text = arena_slice(&printing->texts, text);
	buf_add(&printing->kept, &kept, sizeof(kept));
	buf_fini(&key);
}

static int compare_kept(const void *a, const void *b)
{
	const struct kept *first = a;
	const struct kept *second = b;

	return admin_order_cmp(first->order, first->key, second->key);
}

static void print_kept(struct printing *printing)
{
	struct kept *kept = (struct kept *)(void *)printing->kept.data;
	size_t count = printing->kept.len / sizeof(*kept);

	if (count > 0)
		qsort(kept, count, sizeof(*kept), compare_kept);
	for (size_t i = 0; i < count; i++) {
		json_t *item =
			printing->ctl->json ? NULL : field_parse(kept[i].text);

		print_item(printing, kept[i].text, item);
		json_decref(item);
	}
}

static enum err take_item(struct printing *printing)
{
	struct slice text = buf_slice(&printing->split.item);
	json_t *item = json_loadb((const char *)text.data, text.len,
				  JSON_REJECT_DUPLICATES, NULL);

	if (!item)
		return ERR_SYNTAX;
	/* From here on, clearing the progress line would erase output. */
	ctl_end_progress(printing->ctl);
	printing->ctl->terminal = false;
	if (printing->ctl->json)
		begin_json(printing);
	if (printing->order.key.len > 0)
		keep_item(printing, text, item);
	else
		print_item(printing, text, item);
	json_decref(item);
	return ERR_NONE;
}

static void take_line(struct printing *printing, struct buf *out)
{
	struct slice line = buf_slice(&printing->split.line);

	/* The last brace closes the reply. */
	if (printing->head_len > 0)
		buf_add_slice(&printing->tail,
			      slice_from(slice_first(line, line.len - 1),
					 printing->head_len));
	printing->head_len = 0;
	buf_add_slice(out, line);
	buf_add_octet(out, '\n');
}

static enum err take_input(struct admin_filter *filter, struct slice in,
			   struct buf *out)
{
	struct printing *printing =
		container_of(filter, struct printing, filter);
	enum err err = ERR_NONE;

	while (!err && in.len > 0) {
		switch (json_split_next(&printing->split, &in)) {
		case JSON_SPLIT_ITEM:
			err = take_item(printing);
			break;
		case JSON_SPLIT_LINE:
			take_line(printing, out);
			break;
		case JSON_SPLIT_CUT: /* the next line has the error */
			if (printing->head_len > 0)
				putchar('\n');
			printing->head_len = 0;
			break;
		case JSON_SPLIT_MORE:
			break;
		}
	}
	return err;
}

static void finish_text(struct printing *printing, const json_t *result)
{
	const struct ctl_listing *listing = printing->listing;
	const json_t *items = json_object_get(result, listing->key);

	/* A reply that is not compact JSON arrives whole. */
	for (size_t i = 0; i < json_array_size(items); i++)
		print_as_text(printing, json_array_get(items, i));
	if (printing->columns)
		ctl_table_print(&printing->table);
	if (printing->count == 0 && listing->if_empty)
		puts(listing->if_empty);
	if (listing->after)
		ctl_show(result, listing->after);
	if (listing->end)
		listing->end(result, printing->count);
	(void)fflush(stdout);
	ctl_print_warning(result);
}

static void finish_json(const struct printing *printing, const json_t *result)
{
	if (printing->count == 0) {
		ctl_print_json(result);
		return;
	}
	put_json(buf_slice(&printing->tail));
	putchar('\n');
}

/* Returns the refusal if the command has no such column, or else NULL. */
static const char *find_order(struct printing *printing, const char *command,
			      const json_t *args)
{
	const struct ctl_listing *listing = printing->listing;
	const struct ctl_command *row = ctl_commands;
	struct admin_order *order = &printing->order;

	while (row->name && strcmp(row->name, command) != 0)
		row++;
	if (!admin_order_read(row->args, args, order)) {
		const struct admin_arg *sort = row->args;

		while (!sort->sort_keys)
			sort++;
		return sort->refusal;
	}
	if (listing->order && !json_object_get(args, "sort")) {
		order->key = slice_str(listing->order);
		order->tie = slice_str(listing->tie);
	}
	return NULL;
}

enum ctl_status ctl_list(struct ctl *ctl, const char *command, json_t *args,
			 const struct ctl_listing *listing, json_t **result_r)
{
	struct printing printing = {
		.filter.take = take_input,
		.ctl = ctl,
		.listing = listing,
		.is_dry = json_object_get(args, "dry") != NULL,
		.split.prefix = SLICE_LIT(ADMIN_RESULT_PREFIX),
		.split.item_depth = ITEM_DEPTH,
	};
	struct buf opener = { 0 };
	const char *refusal = find_order(&printing, command, args);
	enum ctl_status status;

	if (refusal) {
		json_decref(args);
		*result_r = NULL;
		return ctl_misuse("%s", refusal);
	}
	buf_printf(&opener, "\"%s\":[", listing->key);
	printing.split.opener = buf_slice(&opener);
	ctl->client.filter = &printing.filter;
	status = ctl_call(ctl, command, args, result_r);
	ctl->client.filter = NULL;
	if (status == CTL_DONE)
		print_kept(&printing);
	if (status == CTL_DONE && ctl->json)
		finish_json(&printing, *result_r);
	else if (status == CTL_DONE)
		finish_text(&printing, *result_r);
	else if (printing.count > 0 || printing.kept.len > 0)
		(void)tell("the listing is incomplete; run the command again");
	json_split_fini(&printing.split);
	buf_fini(&printing.tail);
	buf_fini(&printing.kept);
	arena_fini(&printing.texts);
	buf_fini(&opener);
	return status;
}
