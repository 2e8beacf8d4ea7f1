/*
 * Compares the groups' departures with what a pass has read
 * (take_departures.h).
 */
#include "cmd/backup/take_departures.h"

#include <stdlib.h>

struct covered {
	uint64_t mailbox;
	bool has_gaps;
};

void coverage_fini(struct coverage *coverage)
{
	buf_fini(&coverage->mailboxes);
}

void coverage_add(struct coverage *coverage, uint64_t mailbox, bool has_gaps)
{
	const struct covered one = { mailbox, has_gaps };

	buf_add(&coverage->mailboxes, &one, sizeof(one));
}

static size_t count_of(const struct coverage *coverage)
{
	return coverage->mailboxes.len / sizeof(struct covered);
}

static int by_mailbox(const void *a, const void *b)
{
	const struct covered *left = a;
	const struct covered *right = b;

	return (left->mailbox > right->mailbox) -
	       (left->mailbox < right->mailbox);
}

/* A cut knows of all departures but those that only their target recorded. */
static bool is_covered(const struct coverage *coverage, const json_t *source)
{
	const struct covered key = {
		.mailbox =
			(uint64_t)json_integer_value(json_array_get(source, 0)),
	};
	bool at_target = json_is_true(json_array_get(source, 1));
	const struct covered *found =
		bsearch(&key, coverage->mailboxes.data, count_of(coverage),
			sizeof(key), by_mailbox);

	return found && !(at_target && found->has_gaps);
}

enum err coverage_check(struct coverage *coverage, struct ctl *ctl,
			json_t *departures, bool *missed_r)
{
	*missed_r = false;
	if (count_of(coverage) == 0)
		return ERR_NONE;
	qsort(coverage->mailboxes.data, count_of(coverage),
	      sizeof(struct covered), by_mailbox);
	FIELD_EACH_KEY (departures, it) {
		json_int_t group = strtoll(json_object_iter_key(it), NULL, 10);
		const json_t *source;
		json_t *answer;
		enum err err = request_document(
			ctl, "backup.read",
			json_pack("{s:s, s:I, s:O}", "what", "departures",
				  "group", group, "since",
				  json_object_iter_value(it)),
			&answer);

		if (err)
			return err;
		*missed_r |= field_flag(answer, "forgotten");
		FIELD_EACH (json_object_get(answer, "sources"), source)
			*missed_r |= !is_covered(coverage, source);
		json_decref(answer);
	}
	return ERR_NONE;
}
