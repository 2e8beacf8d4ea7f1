/*
 * The feed of changes (take_feed.h). A watch is the group u32, the id u64 of
 * each mailbox, and the tokens u32, as the machine stores them.
 */
#include "cmd/backup/take/take_feed.h"

#include <poll.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "backup/json_split.h"

#define DIRECTORY "0" /* its key among the groups */
#define FILTER_BITS (1u << 20)

/* A group that has just started its journal has a position a moment later. */
#define ATTEMPTS_MAX 5
#define PAUSE_MS 20

/* ---- sets ---- */

static void set_fini(struct number_set *set)
{
	buf_fini(&set->sorted);
	mem_free(set->filter);
	set->filter = NULL;
}

static void set_add(struct number_set *set, uint64_t number)
{
	if (!set->filter)
		set->filter = mem_zalloc(FILTER_BITS / 8, 1);
	set->filter[number % FILTER_BITS / 8] |= (uint8_t)(1u << number % 8);
	buf_add(&set->sorted, &number, sizeof(number));
}

static void set_add_all(struct number_set *set, const json_t *numbers)
{
	const json_t *number;

	FIELD_EACH (numbers, number)
		set_add(set, (uint64_t)json_integer_value(number));
}

static void set_sort(struct number_set *set)
{
	if (set->filter)
		qsort(set->sorted.data, set->sorted.len / sizeof(uint64_t),
		      sizeof(uint64_t), compare_u64);
}

static bool set_has(const struct number_set *set, uint64_t number)
{
	return set->filter &&
	       (set->filter[number % FILTER_BITS / 8] >> number % 8 & 1) &&
	       bsearch(&number, set->sorted.data,
		       set->sorted.len / sizeof(number), sizeof(number),
		       compare_u64);
}

/* ---- watches ---- */

void feed_add_tokens(struct slice array, struct buf *out)
{
	for (struct split split = split_of(array); split_next(&split);) {
		uint32_t token = (uint32_t)split_number(split.value);

		buf_add(out, &token, sizeof(token));
	}
}

void feed_add_watch(const struct listing *listing,
		    const struct listed_tree *tree, struct buf *out)
{
	const struct listed_mailbox *all = listing->mailboxes;
	uint32_t group = tree->count ? (uint32_t)all[tree->first].group : 0;

	if (tree->reads.len == 0)
		return;
	for (size_t i = 0; i < tree->count; i++)
		if (all[tree->first + i].group != group)
			return;
	buf_add(out, &group, sizeof(group));
	for (size_t i = 0; i < tree->count; i++)
		buf_add(out, &all[tree->first + i].id, sizeof(uint64_t));
	feed_add_tokens(tree->reads, out);
}

bool feed_is_watch(const struct tree_entry *entry)
{
	return entry->watch.len % sizeof(uint32_t) == 0 &&
	       entry->watch.len / sizeof(uint32_t) >
		       2 * (uint64_t)entry->mailboxes;
}

struct slice feed_mailboxes_of(const struct tree_entry *entry)
{
	return slice_first(slice_from(entry->watch, sizeof(uint32_t)),
			   entry->mailboxes * sizeof(uint64_t));
}

static bool hits_tokens(const struct feed *feed, struct slice tokens)
{
	uint32_t token;

	for (size_t at = 0; feed->reads.filter && at < tokens.len;
	     at += sizeof(token)) {
		memcpy(&token, tokens.data + at, sizeof(token));
		if (set_has(&feed->reads, token))
			return true;
	}
	return false;
}

static bool hits(const struct feed *feed, const struct tree_entry *entry)
{
	struct slice ids = feed_mailboxes_of(entry);
	uint32_t group;
	uint64_t id;

	memcpy(&group, entry->watch.data, sizeof(group));
	if (ids.len > 0 && !set_has(&feed->groups, group))
		return true;
	for (size_t at = 0; at < ids.len; at += sizeof(id)) {
		memcpy(&id, ids.data + at, sizeof(id));
		if (set_has(&feed->mailboxes, id))
			return true;
	}
	return hits_tokens(feed,
			   slice_from(entry->watch, sizeof(group) + ids.len));
}

bool feed_selects(struct feed *feed, const struct tree_entry *entry)
{
	if (entry->watch.len > 0 && !hits(feed, entry) &&
	    !json_object_get(feed->trees, entry->name))
		return false;
	field_set(feed->trees, entry->name, entry->user);
	return true;
}

/* ---- requests ---- */

static void forget_changes(struct feed *feed)
{
	set_fini(&feed->groups);
	set_fini(&feed->mailboxes);
	set_fini(&feed->reads);
}

void feed_fini(struct feed *feed)
{
	forget_changes(feed);
	json_decref(feed->trees);
	json_decref(feed->positions);
	buf_fini(&feed->foreign_reads);
	*feed = (struct feed){ 0 };
}

bool feed_has_begun(const struct feed *feed)
{
	return feed->positions != NULL;
}

json_t *feed_positions(const struct feed *feed)
{
	return json_incref(feed->positions);
}

void feed_resume(struct feed *feed, json_t *positions)
{
	feed->positions = json_incref(positions);
	feed->trees = json_object();
}

void feed_end_listing(struct feed *feed, bool is_complete)
{
	if (is_complete) {
		json_object_clear(feed->trees);
		feed->foreign_changed = false;
	} else if (!feed->is_known) {
		feed_fini(feed);
	}
}

static enum err read_directory(struct feed *feed, struct ctl *ctl,
			       json_t *before)
{
	json_t *position = NULL;
	enum err err = ERR_NONE;

	for (unsigned n = 0; !err && !position && n < ATTEMPTS_MAX; n++) {
		const json_t *changes;
		json_t *page;

		if (n > 0)
			(void)poll(NULL, 0, PAUSE_MS);
		err = request_document(
			ctl, "backup.directory",
			FIELDS("part", "changes", "since",
			       json_incref(json_object_get(before, DIRECTORY))),
			&page);
		changes = json_object_get(page, "changes");
		position = json_incref(json_object_get(changes, "position"));
		feed->is_known = position && field_flag(changes, "known");
		if (feed->is_known) {
			feed->foreign_changed |= field_flag(changes, "foreign");
			json_object_update(feed->trees,
					   json_object_get(changes, "trees"));
			set_add_all(&feed->reads,
				    json_object_get(changes, "reads"));
		}
		json_decref(page);
	}
	field_set(feed->positions, DIRECTORY, position);
	return err;
}

struct group_read {
	struct feed *feed;
	uint64_t group;
	bool is_due;
};

static void keep_changes(void *arg, struct slice text)
{
	struct group_read *read = arg;
	struct feed *feed = read->feed;
	json_t *answer = field_parse(text);
	json_t *position = json_object_get(answer, "position");
	struct id_key key = id_key_of(read->group);

	read->is_due = answer && !position;
	json_object_set(feed->positions, key.text, position);
	if (field_flag(answer, "known")) {
		set_add(&feed->groups, read->group);
		set_add_all(&feed->mailboxes,
			    json_object_get(answer, "mailboxes"));
	}
	json_decref(answer);
}

static void send_group(struct taker *taker, struct group_read *read,
		       json_t *before)
{
	struct id_key key = id_key_of(read->group);

	lanes_send(&taker->lanes,
		   FIELDS("what", "changes", "group", read->group, "since",
			  json_incref(json_object_get(before, key.text))),
		   keep_changes, read);
}

static void read_groups(struct feed *feed, struct taker *taker, json_t *groups,
			json_t *before)
{
	struct group_read *reads =
		mem_zalloc(json_object_size(groups) + 1, sizeof(*reads));
	size_t count = 0;
	bool again = true;

	FIELD_EACH_KEY (groups, it) {
		uint64_t group = strtoull(json_object_iter_key(it), NULL, 10);

		if (!take_is_halted(taker, group))
			reads[count++] =
				(struct group_read){ feed, group, true };
	}
	for (unsigned n = 0; again && n < ATTEMPTS_MAX; n++) {
		if (n > 0)
			(void)poll(NULL, 0, PAUSE_MS);
		for (size_t i = 0; i < count; i++)
			if (reads[i].is_due)
				send_group(taker, &reads[i], before);
		lanes_wait(&taker->lanes);
		again = false;
		for (size_t i = 0; i < count; i++)
			again |= reads[i].is_due;
	}
	mem_free(reads);
}

enum err feed_read(struct feed *feed, struct taker *taker, json_t *groups)
{
	json_t *before = feed->positions;
	enum err err;

	forget_changes(feed);
	if (!feed->trees)
		feed->trees = json_object();
	feed->positions = json_object();
	err = read_directory(feed, taker->ctl, before);
	if (err) {
		json_decref(feed->positions);
		feed->positions = before;
		return err;
	}
	read_groups(feed, taker, groups, before);
	json_decref(before);
	set_sort(&feed->groups);
	set_sort(&feed->mailboxes);
	set_sort(&feed->reads);
	feed->foreign_changed |=
		hits_tokens(feed, buf_slice(&feed->foreign_reads));
	return ERR_NONE;
}
