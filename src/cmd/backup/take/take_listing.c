/*
 * A page of the directory (take_listing.h): split it -> read the status of its
 * mailboxes -> stamp its trees.
 */
#include "cmd/backup/take/take_listing.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "backup/json_split.h"

/* ---- splitting ---- */

/* Makes room for one more item. The room doubles at each power of two. */
static void *grown(void *items, size_t count, size_t size)
{
	if (count > 0 && (count & (count - 1)) != 0)
		return items;
	return mem_realloc(items, (2 * count + 1) * size);
}

static void add_kind(struct listing *listing, struct slice kind)
{
	json_object_set_new(listing->kinds,
			    split_string(kind, &listing->scratch), json_true());
}

static void add_kinds(struct listing *listing, struct slice records)
{
	for (struct split split = split_of(records); split_next(&split);)
		add_kind(listing, split_find(split.value, "kind"));
}

static void add_mailbox(struct listing *listing, struct slice record)
{
	struct listed_mailbox mailbox = { 0 };

	for (struct split split = split_of(record); split_next(&split);)
		if (split_key_is(&split, "kind"))
			add_kind(listing, split.value);
		else if (split_key_is(&split, "id"))
			mailbox.id = split_number(split.value);
		else if (split_key_is(&split, "group"))
			mailbox.group = split_number(split.value);
		else if (split_key_is(&split, "annotations"))
			add_kinds(listing, split.value);
	listing->mailboxes = grown(listing->mailboxes, listing->mailbox_count,
				   sizeof(mailbox));
	listing->mailboxes[listing->mailbox_count++] = mailbox;
}

/* Malformed text matches no stamp, so it is noticed when it is parsed. */
static void add_tree(struct listing *listing, struct slice text)
{
	struct listed_tree tree = { .text = text,
				    .name = "",
				    .first = listing->mailbox_count };
	struct split mailboxes = { 0 };

	for (struct split split = split_of(text); split_next(&split);)
		if (split_key_is(&split, "name"))
			tree.name = arena_printf(
				&listing->arena, "%s",
				split_string(split.value, &listing->scratch));
		else if (split_key_is(&split, "id"))
			tree.id = split_number(split.value);
		else if (split_key_is(&split, "records"))
			add_kinds(listing, split.value);
		else if (split_key_is(&split, "mailboxes"))
			mailboxes = split_of(split.value);
	for (; split_next(&mailboxes); tree.count++)
		add_mailbox(listing, mailboxes.value);
	listing->trees =
		grown(listing->trees, listing->tree_count, sizeof(tree));
	listing->trees[listing->tree_count++] = tree;
}

static bool add_page(struct listing *listing)
{
	struct split page = split_of(buf_slice(&listing->text));
	struct slice records = SLICE_NONE;
	struct slice next = SLICE_NONE;
	struct split trees = { 0 };
	struct split reads = { 0 };

	while (split_next(&page))
		if (split_key_is(&page, "records"))
			records = page.value;
		else if (split_key_is(&page, "trees"))
			trees = split_of(page.value);
		else if (split_key_is(&page, "next"))
			next = page.value;
		else if (split_key_is(&page, "reads"))
			reads = split_of(page.value);
		else if (split_key_is(&page, "foreign_reads"))
			listing->foreign_reads = page.value;
	while (split_next(&trees))
		add_tree(listing, trees.value);
	for (size_t i = 0; i < listing->tree_count && split_next(&reads); i++)
		listing->trees[i].reads = reads.value;
	listing->records = field_parse(records);
	listing->next = field_parse(next);
	return page.complete && trees.complete && listing->records &&
	       (listing->next || next.len == 0);
}

/* ---- status ---- */

/* One request: mailboxes of one group. */
struct status_read {
	struct arena *arena;
	struct listed_mailbox **mailboxes;
	size_t count;
	bool answered;
};

static int by_group(const void *a, const void *b)
{
	return compare_u64(&(*(struct listed_mailbox *const *)a)->group,
			   &(*(struct listed_mailbox *const *)b)->group);
}

static json_t *status_args(const struct status_read *read)
{
	json_t *ids = json_array();

	for (size_t i = 0; i < read->count; i++)
		json_array_append_new(
			ids, json_integer((json_int_t)read->mailboxes[i]->id));
	return json_pack("{s:s, s:I, s:o}", "what", "status", "group",
			 (json_int_t)read->mailboxes[0]->group, "mailboxes",
			 ids);
}

static void keep_statuses(void *arg, struct slice answer)
{
	struct status_read *read = arg;
	struct split split = split_of(answer);
	size_t count = 0;

	while (split_next(&split) && count < read->count)
		read->mailboxes[count++]->status =
			arena_slice(read->arena, split.value);
	read->answered = split.complete && count == read->count;
}

static enum err read_again(struct status_read *read, struct ctl *ctl,
			   struct buf *answer)
{
	enum err err =
		request_data(ctl, "backup.read", status_args(read), answer);

	if (err)
		return err;
	keep_statuses(read, buf_slice(answer));
	return read->answered ? ERR_NONE : request_malformed();
}

bool take_is_halted(const struct taker *taker, uint64_t group)
{
	const json_t *number;

	FIELD_EACH (taker->halted, number)
		if ((uint64_t)json_integer_value(number) == group)
			return true;
	return false;
}

static enum err read_statuses(struct listing *listing, struct taker *taker)
{
	size_t count = listing->mailbox_count;
	struct listed_mailbox **sorted =
		mem_zalloc(count + 1, sizeof(struct listed_mailbox *));
	struct status_read *reads = mem_zalloc(count + 1, sizeof(*reads));
	struct status_read *read = reads;
	enum err err = ERR_NONE;

	count = 0;
	for (size_t i = 0; i < listing->mailbox_count; i++)
		if (take_is_halted(taker, listing->mailboxes[i].group))
			listing->mailboxes[i].status =
				SLICE_LIT("{\"halted\":true}");
		else
			sorted[count++] = &listing->mailboxes[i];
	qsort(sorted, count, sizeof(struct listed_mailbox *), by_group);
	for (size_t at = 0; at < count; read++) {
		uint64_t group = sorted[at]->group;
		struct id_key key = id_key_of(group);

		field_set_number(listing->groups, key.text, 0);
		read->arena = &listing->arena;
		read->mailboxes = &sorted[at];
		for (; at < count && sorted[at]->group == group &&
		       read->count < BACKUP_STATUS_MAX;
		     at++)
			read->count++;
		lanes_send(&taker->lanes, status_args(read), keep_statuses,
			   read);
	}
	lanes_wait(&taker->lanes);
	for (read = reads; !err && read->count > 0; read++)
		if (!read->answered)
			err = read_again(read, taker->ctl, &listing->scratch);
	mem_free(reads);
	mem_free(sorted);
	return err;
}

/* ---- a page ---- */

static void stamp_tree(const struct listing *listing, struct listed_tree *tree)
{
	struct sha256_state *state = sha256_new();
	struct sha256 hash;

	sha256_add(state, tree->text);
	for (size_t i = 0; i < tree->count; i++)
		sha256_add(state, listing->mailboxes[tree->first + i].status);
	sha256_finish(&state, &hash);
	memcpy(tree->stamp.bytes, hash.octets, TREE_STAMP_SIZE);
	tree->stamp.is_set = true;
}

enum err listing_read(struct listing *listing, struct taker *taker,
		      json_t *args)
{
	enum err err;

	*listing = (struct listing){ .kinds = json_object(),
				     .groups = json_object() };
	err = request_data(taker->ctl, "backup.directory",
			   take_directory_args(taker, args), &listing->text);
	if (err)
		return err;
	if (!add_page(listing))
		return request_malformed();
	err = read_statuses(listing, taker);
	for (size_t i = 0; !err && i < listing->tree_count; i++)
		stamp_tree(listing, &listing->trees[i]);
	return err;
}

void listing_fini(struct listing *listing)
{
	json_decref(listing->records);
	json_decref(listing->next);
	json_decref(listing->kinds);
	json_decref(listing->groups);
	mem_free(listing->trees);
	mem_free(listing->mailboxes);
	buf_fini(&listing->text);
	buf_fini(&listing->scratch);
	arena_fini(&listing->arena);
}
