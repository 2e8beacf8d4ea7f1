/*
 * Cuts of trees (take_cut.h): list the mailboxes -> read the cut -> store it.
 * An attempt that fails leaves the tree as it was.
 */
#include "cmd/backup/take/take_cut.h"

#include <poll.h>
#include <stdlib.h>

#include "base/fault.h"

#define ATTEMPTS_MAX 50 /* each takes a few small requests for a tree */
#define PAUSE_MS 100
#define CUT_PATIENCE_MS 30000

struct cut {
	json_t *tree; /* as listed now, with the mail that is stored so far */
	uint64_t group;
	uint64_t root;
	json_t *answer;
};

static void cut_fini(struct cut *cut)
{
	json_decref(cut->tree);
	json_decref(cut->answer);
	*cut = (struct cut){ 0 };
}

/* False: they share no mailbox, so the name now means another tree. */
static bool copy_mail(const json_t *old, const json_t *tree)
{
	json_t *by_id = take_mailboxes_by_id(old);
	bool same = false;
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		struct id_key id = id_key_of(field_number(record, "id"));
		const json_t *stored = json_object_get(by_id, id.text);

		json_object_del(record, "group");
		if (!stored)
			continue;
		same = true;
		json_object_set(record, "vacation",
				json_object_get(stored, "vacation"));
		field_set(record, "mail",
			  json_deep_copy(json_object_get(stored, "mail")));
	}
	json_decref(by_id);
	return same;
}

/* Leaves the cut empty if the tree is gone. */
static enum err cut_list(struct cut *cut, const struct taker *taker,
			 const json_t *old)
{
	json_t *args =
		json_pack("{s:s, s:b, s:O, s:O*}", "part", "tree", "with_held",
			  true, "name", json_object_get(old, "name"), "user",
			  json_object_get(old, "user"));
	json_t *page;
	enum err err =
		request_document(taker->ctl, "backup.directory",
				 take_directory_args(taker, args), &page);
	json_t *tree = json_array_get(json_object_get(page, "trees"), 0);
	const json_t *mailboxes = json_object_get(tree, "mailboxes");

	cut_fini(cut);
	cut->group = field_number(json_array_get(mailboxes, 0), "group");
	cut->root = field_number(tree, "root");
	json_object_del(tree, "root");
	if (cut->root != 0 &&
	    json_array_size(mailboxes) <= BACKUP_CUT_MAILBOXES_MAX &&
	    copy_mail(old, tree))
		cut->tree = json_incref(tree);
	json_decref(page);
	return err;
}

static enum err cut_read(struct cut *cut, struct ctl *ctl,
			 const json_t *departures)
{
	struct id_key group = id_key_of(cut->group);
	const json_t *record;
	json_t *mailboxes;
	json_t *args;

	if (!cut->tree)
		return ERR_NONE;
	mailboxes = json_array();
	FIELD_EACH (json_object_get(cut->tree, "mailboxes"), record) {
		uint64_t first = field_number(json_object_get(record, "mail"),
					      "uidnext");

		field_append(mailboxes,
			     json_pack("[O, I]", json_object_get(record, "id"),
				       (json_int_t)(first ? first : 1)));
	}
	args = json_pack("{s:s, s:o}", "what", "cut", "mailboxes", mailboxes);
	field_set_number(args, "group", cut->group);
	field_set_number(args, "root", cut->root);
	field_set_number(args, "departures",
			 field_number(departures, group.text));
	return request_document(ctl, "backup.read", args, &cut->answer);
}

static bool is_refused(const struct cut *cut, const char *why)
{
	return field_is(cut->answer, "refused", why);
}

/* Gives NULL if it was refused, or if a body could no longer be read. */
static enum err cut_store(struct cut *cut, struct taker *taker,
			  json_t **whole_r)
{
	const json_t *all = json_object_get(cut->answer, "mailboxes");
	enum err err = ERR_NONE;
	json_t *record;
	json_t *kept;

	*whole_r = NULL;
	if (!all)
		return ERR_NONE;
	kept = json_array();
	FIELD_EACH (json_object_get(cut->tree, "mailboxes"), record) {
		const json_t *parts = json_array_get(all, record_at);

		if (err || json_is_null(parts))
			continue;
		err = take_parts(taker, record, parts);
		field_set_number(record, "moved_below", taker->moved_below);
		json_array_append(kept, record);
	}
	field_set(cut->tree, "mailboxes", kept);
	if (!err)
		*whole_r = json_incref(cut->tree);
	return err == ERR_GONE ? ERR_NONE : err;
}

/*
 * A deleted or renamed mailbox counts in its tree's usage until a job has told
 * the group. No pass can cut the tree before that, so this one waits.
 */
static bool await_group(struct taker *taker, const struct cut *cut,
			unsigned *waited_ms)
{
	if (*waited_ms >= CUT_PATIENCE_MS)
		taker->waited_in_vain = true;
	if (taker->waited_in_vain || !is_refused(cut, "changed"))
		return false;
	progress_add(&taker->progress, 0, field_string(cut->tree, "name"));
	(void)poll(NULL, 0, PAUSE_MS);
	*waited_ms += PAUSE_MS;
	return true;
}

enum err cut_tree(struct taker *taker, const json_t *departures,
		  const json_t *tree, json_t **whole_r)
{
	struct cut cut = { 0 };
	unsigned waited_ms = 0;
	enum err err = ERR_NONE;

	*whole_r = NULL;
	for (unsigned n = 0; n < TUNED(backup_cuts, ATTEMPTS_MAX) ||
			     await_group(taker, &cut, &waited_ms);
	     n++) {
		err = cut_list(&cut, taker, tree);
		if (!err)
			err = cut_read(&cut, taker->ctl, departures);
		if (!err)
			err = cut_store(&cut, taker, whole_r);
		if (err || *whole_r || !cut.tree ||
		    is_refused(&cut, "departed") || is_refused(&cut, "large"))
			break;
	}
	cut_fini(&cut);
	return err;
}

/* ---- the start of a pass ---- */

enum err cut_read_departures(struct ctl *ctl, json_t *groups)
{
	FIELD_EACH_KEY (groups, it) {
		json_int_t group = strtoll(json_object_iter_key(it), NULL, 10);
		json_t *answer;
		enum err err = request_document(
			ctl, "backup.read",
			FIELDS("what", "departures", "group", group), &answer);

		if (err)
			return err;
		json_object_iter_set(groups, it,
				     json_object_get(answer, "departures"));
		json_decref(answer);
	}
	return ERR_NONE;
}

/* Moves the start of the pass to now, and reads all cuts right after it. */
static enum err read_busy(struct cut *cuts, const struct taker *taker,
			  const json_t *busy, json_t *departures, bool *again_r)
{
	size_t count = json_array_size(busy);
	json_t *groups = json_object();
	struct ctl *ctl = taker->ctl;
	enum err err = ERR_NONE;

	for (size_t i = 0; !err && i < count; i++) {
		struct id_key group;

		err = cut_list(&cuts[i], taker, json_array_get(busy, i));
		group = id_key_of(cuts[i].group);
		if (cuts[i].tree)
			field_set_number(groups, group.text, 0);
	}
	if (!err)
		err = cut_read_departures(ctl, groups);
	json_object_update(departures, groups);
	json_decref(groups);
	*again_r = false;
	for (size_t i = 0; !err && i < count; i++) {
		err = cut_read(&cuts[i], ctl, departures);
		*again_r |= is_refused(&cuts[i], "departed") ||
			    is_refused(&cuts[i], "changed");
	}
	return err;
}

enum err cut_begin_pass(struct taker *taker, json_t *departures,
			const json_t *busy, json_t *whole)
{
	struct cut cuts[CUT_BUSY_MAX] = { 0 };
	enum err err = cut_read_departures(taker->ctl, departures);
	bool again = true;

	for (unsigned n = 0;
	     !err && again && n < TUNED(backup_cuts, ATTEMPTS_MAX); n++)
		err = read_busy(cuts, taker, busy, departures, &again);
	for (size_t i = 0; i < json_array_size(busy); i++) {
		json_t *tree = NULL;

		if (!err)
			err = cut_store(&cuts[i], taker, &tree);
		if (tree)
			field_set(whole, field_string(tree, "name"), tree);
		cut_fini(&cuts[i]);
	}
	return err;
}
