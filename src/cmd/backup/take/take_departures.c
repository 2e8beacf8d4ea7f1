/*
 * Compares the groups' departures with what a pass has read
 * (take_departures.h).
 */
#include "cmd/backup/take/take_departures.h"

#include <stdlib.h>

#include "base/compare.h"
#include "cmd/backup/take/take_cut.h"
#include "cmd/backup/take/take_feed.h"

void coverage_fini(struct coverage *coverage)
{
	buf_fini(&coverage->mailboxes);
	json_decref(coverage->gaps);
	json_decref(coverage->after_cuts);
	*coverage = (struct coverage){ 0 };
}

static enum err read_renames(struct ctl *ctl, uint64_t *count_r)
{
	json_t *info;
	enum err err = request(ctl, "backup.info", json_object(), &info);

	*count_r = field_number(info, "renames");
	json_decref(info);
	return err;
}

enum err coverage_begin(struct coverage *coverage, struct ctl *ctl)
{
	coverage->gaps = json_object();
	return read_renames(ctl, &coverage->renames);
}

enum err coverage_note_cuts(struct coverage *coverage, struct ctl *ctl,
			    json_t *departures, const json_t *whole)
{
	if (json_object_size(whole) == 0)
		return ERR_NONE;
	coverage->early = whole;
	coverage->after_cuts = json_copy(departures);
	return cut_read_departures(ctl, coverage->after_cuts);
}

void coverage_add(struct coverage *coverage, uint64_t mailbox)
{
	buf_add(&coverage->mailboxes, &mailbox, sizeof(mailbox));
}

void coverage_add_gap(struct coverage *coverage, uint64_t mailbox,
		      const char *tree)
{
	struct id_key id = id_key_of(mailbox);

	json_object_set_new(coverage->gaps, id.text, json_string(tree));
}

static size_t count_of(const struct coverage *coverage)
{
	return coverage->mailboxes.len / sizeof(uint64_t);
}

static void sort(struct coverage *coverage)
{
	if (count_of(coverage) > 0)
		qsort(coverage->mailboxes.data, count_of(coverage),
		      sizeof(uint64_t), compare_u64);
}

static bool is_listed(const struct coverage *coverage, uint64_t mailbox)
{
	return count_of(coverage) > 0 &&
	       bsearch(&mailbox, coverage->mailboxes.data, count_of(coverage),
		       sizeof(mailbox), compare_u64);
}

/* The unchanged trees are many, and are seldom needed. */
static bool was_seen(struct coverage *coverage, uint64_t mailbox)
{
	const struct tree_list *trees = coverage->unchanged;

	if (trees && !is_listed(coverage, mailbox)) {
		for (size_t i = 0; i < trees->count; i++)
			buf_add_slice(&coverage->mailboxes,
				      feed_mailboxes_of(&trees->at[i]));
		coverage->unchanged = NULL;
		sort(coverage);
	}
	return is_listed(coverage, mailbox);
}

static bool is_covered(struct coverage *coverage, const char *group,
		       const json_t *source, json_t *busy)
{
	uint64_t mailbox =
		(uint64_t)json_integer_value(json_array_get(source, 0));
	bool at_target = json_is_true(json_array_get(source, 1));
	uint64_t number =
		(uint64_t)json_integer_value(json_array_get(source, 2));
	struct id_key id = id_key_of(mailbox);
	json_t *tree = json_object_get(coverage->gaps, id.text);

	/* A cut knows of the departures that their source has recorded. */
	if (!tree || !at_target)
		return was_seen(coverage, mailbox);
	if (json_object_get(coverage->early, json_string_value(tree)) &&
	    json_object_get(coverage->after_cuts, group) &&
	    number >= field_number(coverage->after_cuts, group))
		return true;
	json_array_append(busy, tree);
	return false;
}

enum err coverage_check(struct coverage *coverage, struct ctl *ctl,
			json_t *departures, json_t *busy, bool *missed_r)
{
	uint64_t renames;
	enum err err = read_renames(ctl, &renames);

	*missed_r = renames != coverage->renames;
	if (err || (count_of(coverage) == 0 && !coverage->unchanged))
		return err;
	sort(coverage);
	FIELD_EACH_KEY (departures, it) {
		const char *group = json_object_iter_key(it);
		const json_t *source;
		json_t *answer;

		err = request_document(
			ctl, "backup.read",
			json_pack("{s:s, s:I, s:O}", "what", "departures",
				  "group", (json_int_t)strtoll(group, NULL, 10),
				  "since", json_object_iter_value(it)),
			&answer);
		if (err)
			return err;
		*missed_r |= field_flag(answer, "forgotten");
		FIELD_EACH (json_object_get(answer, "sources"), source)
			*missed_r |= !is_covered(coverage, group, source, busy);
		json_decref(answer);
	}
	return ERR_NONE;
}
