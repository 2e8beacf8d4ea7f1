/*
 * Random commands on mailboxes and on two email indexes. The model is what the
 * mailboxes hold, read message by message. A client follows each index by its
 * log alone.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "../../../support/drivers.h"
#include "emails_rig.h"

#define STEPS 1200
#define ALL_WORDS 31u
#define SEEN 1u
#define DRAFT 4u

static const char *const words[] = { "$seen", "$flagged", "$draft", "a", "b" };

/* An email: bits for mailboxes from 1, and for `words`. */
struct shown {
	unsigned mailboxes;
	unsigned keywords;
};

struct reader {
	uint64_t id;
	uint8_t traits[RIG_MAILBOXES + 1];
	/* the client */
	uint64_t states[EMAILS_TYPES];
	struct shown emails[RIG_BODIES];
	uint64_t threads[RIG_BODIES];
	struct emails_counts counts[RIG_MAILBOXES + 1];
};

static struct rig rig;
static struct random_seeded seeded;
static struct reader readers[2];
static struct arena arena;
static unsigned edits_made, edits_refused, adopted, revealed, forgotten;

static unsigned draw(unsigned count)
{
	return (unsigned)random_range(&seeded.random, 0, count - 1);
}

static const char *text_of(unsigned keywords)
{
	const char *text = "";

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (keywords >> i & 1)
			text = arena_printf(&arena, "%s%s ", text, words[i]);
	return text;
}

static struct emails_ids ids_of(unsigned mailboxes)
{
	uint64_t *ids = arena_zalloc(&arena, RIG_MAILBOXES, sizeof(*ids));
	size_t count = 0;

	for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++)
		if (mailboxes >> mailbox & 1)
			ids[count++] = mailbox;
	return (struct emails_ids){ ids, count };
}

/* ---- the model ---- */

static unsigned keywords_of_row(const struct mailgroup_row *row,
				const struct mailgroup_keywords *names)
{
	unsigned bits = (row->flags & MAILGROUP_SEEN ? SEEN : 0) |
			(row->flags & MAILGROUP_FLAGGED ? 2 : 0) |
			(row->flags & MAILGROUP_DRAFT ? DRAFT : 0);

	for (unsigned n = 0; n < names->count; n++)
		if (mailgroup_keyword_has(&row->keywords, n))
			bits |= names->names[n].data[0] == 'a' ? 8 : 16;
	return bits;
}

static void model_mailbox(const struct reader *r, uint64_t mailbox,
			  struct shown *emails)
{
	struct store_txn *txn = machine_ask(&rig.g.m);
	struct mailgroup_keywords names;
	struct uidset uids = { 0 };
	struct mailgroup_row row;

	mailgroup_keywords_get(txn, mailbox, &names);
	mailgroup_uids(txn, mailbox, &uids);
	for (size_t i = 0; i < uids.count; i++)
		for (uint32_t uid = uids.ranges[i].first;
		     uid <= uids.ranges[i].last; uid++) {
			struct shown *email;

			cr_assert(mailgroup_row_find(
				txn, mailbox, r->id, uid,
				MAILGROUP_STATE | MAILGROUP_FIXED, &row));
			if (row.flags & MAILGROUP_DELETED)
				continue;
			email = &emails[row.size - group_message(0, 0).size];
			email->mailboxes |= 1u << mailbox;
			email->keywords |= keywords_of_row(&row, &names) ^ SEEN;
		}
	uidset_fini(&uids);
}

static void model(const struct reader *r, struct shown *emails_r)
{
	memset(emails_r, 0, RIG_BODIES * sizeof(*emails_r));
	for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++)
		if (r->traits[mailbox] & EMAILS_READ)
			model_mailbox(r, mailbox, emails_r);
	/* So far the bit meant that a copy is unseen. */
	for (size_t i = 0; i < RIG_BODIES; i++)
		emails_r[i].keywords ^= emails_r[i].mailboxes ? SEEN : 0;
}

static struct emails_counts count_in(const struct reader *r, uint64_t mailbox)
{
	struct emails_counts counts = { 0 };
	bool is_in[RIG_BODIES], is_unread[RIG_BODIES];

	for (size_t i = 0; i < RIG_BODIES; i++) {
		bool is_first = true, is_first_unread = true;

		is_in[i] = r->emails[i].mailboxes >> mailbox & 1;
		is_unread[i] =
			is_in[i] && !(r->emails[i].keywords & (SEEN | DRAFT));
		for (size_t j = 0; j < i; j++)
			if (r->threads[j] == r->threads[i]) {
				is_first &= !is_in[j];
				is_first_unread &= !is_unread[j];
			}
		counts.emails += is_in[i];
		counts.unread_emails += is_unread[i];
		counts.threads += is_in[i] && is_first;
		counts.unread_threads += is_unread[i] && is_first_unread;
	}
	return counts;
}

/* ---- the client ---- */

static void fetch_email(struct reader *r, unsigned body)
{
	struct emails_email email = rig_email(&rig, r->id, body);
	struct shown shown = { 0 };
	struct buf keywords = { 0 };
	uint64_t mailbox;

	emails_keywords_of_email(&email, &keywords);
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (emails_keywords_have(buf_slice(&keywords),
					 slice_str(words[i])))
			shown.keywords |= 1u << i;
	while (emails_mailbox_next(&email.mailboxes, &mailbox))
		shown.mailboxes |= 1u << mailbox;
	r->emails[body] = shown;
	r->threads[body] = email.thread;
	buf_fini(&keywords);
}

static bool next_change(struct reader *r, enum emails_type type,
			struct emails_change *change_r)
{
	if (r->states[type] == rig_header(&rig, r->id).states[type])
		return false;
	cr_assert(emails_change_get(machine_ask(&rig.g.m), rig_key(r->id), type,
				    ++r->states[type], change_r));
	return true;
}

static void follow_log(struct reader *r)
{
	struct emails_change change;
	struct emails_folder folder;
	bool exists[RIG_BODIES];

	for (size_t i = 0; i < RIG_BODIES; i++)
		exists[i] = r->emails[i].mailboxes != 0;
	while (next_change(r, EMAILS_OF_EMAIL, &change)) {
		unsigned body = 0;

		while (!slice_eq(change.email, emails_id_of(&rig.hashes[body])))
			cr_assert_lt(++body, RIG_BODIES);
		cr_assert_eq(exists[body], change.event != EMAILS_CREATED);
		exists[body] = change.event != EMAILS_DESTROYED;
		fetch_email(r, body);
	}
	for (size_t i = 0; i < RIG_BODIES; i++)
		cr_assert_eq(exists[i], r->emails[i].mailboxes != 0);
	while (next_change(r, EMAILS_OF_MAILBOX, &change)) {
		(void)emails_folder_get(machine_ask(&rig.g.m), rig_key(r->id),
					change.number, &folder);
		r->counts[change.number] = folder.counts;
	}
}

/* The index must be complete. */
static void compare(struct reader *r)
{
	struct shown emails[RIG_BODIES];

	follow_log(r);
	model(r, emails);
	for (unsigned i = 0; i < RIG_BODIES; i++)
		cr_assert(memcmp(&emails[i], &r->emails[i], sizeof(*emails)) ==
				  0,
			  "body %u: %x/%x in the mailboxes, %x/%x in the index",
			  i, emails[i].mailboxes, emails[i].keywords,
			  r->emails[i].mailboxes, r->emails[i].keywords);
	for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++) {
		struct emails_counts counts = count_in(r, mailbox);
		struct emails_folder folder;

		if (!(r->traits[mailbox] & EMAILS_READ))
			continue;
		cr_assert_arr_eq(&counts, &r->counts[mailbox], sizeof(counts));
		cr_assert(emails_folder_get(machine_ask(&rig.g.m),
					    rig_key(r->id), mailbox, &folder));
		cr_assert(emails_is_settled(machine_ask(&rig.g.m), &folder));
	}
}

/* ---- commands of IMAP and of imports; any may be refused ---- */

static uint64_t any_mailbox(void)
{
	return 1 + draw(RIG_MAILBOXES);
}

static struct uidset some_uids(uint64_t mailbox)
{
	struct uidset all = { 0 }, some = { 0 };
	struct uid_range range = { 1, 1 };

	mailgroup_uids(machine_ask(&rig.g.m), mailbox, &all);
	if (all.count > 0)
		range = all.ranges[draw((unsigned)all.count)];
	range.first += draw(range.last - range.first + 1);
	uidset_add(&some, range.first, range.first + draw(3));
	uidset_fini(&all);
	return some;
}

static void do_append(struct reader *r unused_arg)
{
	uint64_t mailbox = any_mailbox();
	unsigned body = draw(RIG_BODIES);

	(void)rig_append(&rig, mailbox, body, text_of(draw(ALL_WORDS + 1)));
}

static void do_store(struct reader *r)
{
	struct mailgroup_store command = { .mailbox = any_mailbox(),
					   .user = r->id,
					   .mask = MAILGROUP_FLAGS_ALL,
					   .may_keywords = true };

	command.mode = (enum mailgroup_store_mode)(1 + draw(3));
	command.flags =
		emails_keywords_split(slice_str(text_of(draw(ALL_WORDS + 1))),
				      &arena, &command.keywords);
	command.flags |= draw(4) == 0 ? MAILGROUP_DELETED : 0;
	command.uids = some_uids(command.mailbox);
	(void)RIG_APPLY(&rig, store, MAILGROUP_STORE, &command);
	uidset_fini(&command.uids);
}

static void do_expunge(struct reader *r unused_arg)
{
	struct mailgroup_expunge command = { .mailbox = any_mailbox() };

	command.uids = some_uids(command.mailbox);
	(void)RIG_APPLY(&rig, expunge, MAILGROUP_EXPUNGE, &command);
	uidset_fini(&command.uids);
}

static void do_copy(struct reader *r unused_arg)
{
	struct mailgroup_copy command = { .source = any_mailbox() };

	command.target = rig_target(any_mailbox());
	command.move = draw(3) > 0;
	command.uids = some_uids(command.source);
	(void)RIG_APPLY(&rig, copy, MAILGROUP_COPY, &command);
	uidset_fini(&command.uids);
}

/* Begins a staged COPY, or reveals the one that is under way. */
static void do_staged_copy(struct reader *r unused_arg)
{
	static struct mailgroup_copy_reveal reveal;
	struct mailgroup_copy_stage stage = { .source = any_mailbox() };
	struct mailgroup_copy_stage_result result;

	if (reveal.target.mailbox != 0) {
		revealed += !RIG_APPLY(&rig, copy_reveal, MAILGROUP_COPY_REVEAL,
				       &reveal);
		reveal.target.mailbox = 0;
		return;
	}
	stage.target = rig_target(any_mailbox());
	stage.uids = some_uids(stage.source);
	if (!RIG_APPLY(&rig, copy_stage, MAILGROUP_COPY_STAGE, &stage)) {
		cr_assert_not(mailgroup_copy_stage_result(
			machine_payload(&rig.g.m), &result));
		reveal.copy = rig.g.m.op;
		reveal.target = stage.target;
		reveal.staged = result.staged;
		uidset_fini(&result.copied);
	}
	uidset_fini(&stage.uids);
}

static struct mailgroup_adopt_target adopt_target(void)
{
	return (struct mailgroup_adopt_target){ any_mailbox(), RIG_ROOT,
						rig.g.m.index };
}

/* Its UID may be one that was expunged. */
static void do_adopt(struct reader *r)
{
	struct mailgroup_adopted one = { .uid = 1 + draw(30) };
	const struct mailgroup_adopt_add command = { .target = adopt_target(),
						     .user = r->id,
						     .messages = &one,
						     .count = 1 };

	one.modseq = 2 + draw(5);
	one.message = group_message(draw(RIG_BODIES), 0);
	adopted += !RIG_APPLY(&rig, adopt_add, MAILGROUP_ADOPT_ADD, &command);
}

static void do_forget_vanished(struct reader *r unused_arg)
{
	struct mailgroup_adopt_mark command = { .target = adopt_target() };
	uint64_t mailbox = command.target.mailbox;
	struct uidset uids = { 0 };

	command.modseq = group_status(&rig.g, mailbox, 1).highestmodseq + 1;
	(void)RIG_APPLY(&rig, adopt_mark, MAILGROUP_ADOPT_MARK, &command);
	forgotten += !mailgroup_vanished(machine_ask(&rig.g.m), mailbox,
					 command.modseq - 1, &uids);
	uidset_fini(&uids);
}

/* ---- commands of an index ---- */

static void do_traits(struct reader *r)
{
	uint64_t mailbox = any_mailbox();
	unsigned traits = draw(3) ? RIG_ALL_RIGHTS : draw(256);

	r->traits[mailbox] = traits & EMAILS_LISTED ? (uint8_t)traits : 0;
	rig_set_traits(&rig, r->id, mailbox, r->traits[mailbox]);
}

static void do_sync(struct reader *r)
{
	rig_sync(&rig, r->id);
	compare(r);
}

static void do_one_plan(struct reader *r)
{
	if (rig_sync_once(&rig, r->id))
		compare(r);
}

/* Draws an edit, and gives what it should make of the email. */
static struct emails_edit draw_edit(unsigned body, struct shown *email)
{
	unsigned set = draw(ALL_WORDS + 1), clear = draw(ALL_WORDS + 1) & ~set;
	unsigned add = draw(16) << 1, remove = draw(16) << 1;
	struct emails_edit edit = {
		.kind = email->mailboxes ? EMAILS_UPDATE : EMAILS_CREATE,
		.id = emails_id_of(&rig.hashes[body]),
		.message = group_message(body, 0),
		.set = slice_str(text_of(set)),
		.clear = slice_str(text_of(clear)),
	};

	add &= draw(16) << 1;
	edit.add = ids_of(add);
	edit.remove = ids_of(remove);
	edit.replaces_keywords = draw(3) == 0;
	edit.replaces_mailboxes = draw(3) == 0;
	email->keywords &= edit.replaces_keywords ? 0 : ~clear;
	email->keywords |= set;
	email->mailboxes &= edit.replaces_mailboxes ? 0 : ~remove;
	email->mailboxes |= add;
	if (edit.kind == EMAILS_UPDATE && draw(4) == 0) {
		edit.kind = EMAILS_DESTROY;
		*email = (struct shown){ 0 };
	}
	return edit;
}

static bool all_have(const struct reader *r, unsigned mailboxes, uint8_t traits)
{
	for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++)
		if (mailboxes >> mailbox & 1 &&
		    (r->traits[mailbox] & traits) != traits)
			return false;
	return true;
}

static void do_edit(struct reader *r)
{
	const struct emails_outcome *outcome = &rig.result.outcomes[0];
	unsigned body = draw(RIG_BODIES);
	struct shown old, want;
	struct emails_edit edit;
	uint64_t changes;
	bool may_all;

	do_sync(r);
	changes = rig_changes(&rig, r->id);
	old = want = r->emails[body];
	edit = draw_edit(body, &want);
	may_all = all_have(r, old.mailboxes | want.mailboxes, RIG_ALL_RIGHTS);
	cr_assert_not(
		rig_edit(&rig, (struct mailgroup_edit_emails){
				       .key = rig_key(r->id),
				       .conditional = true,
				       .state = r->states[EMAILS_OF_EMAIL],
				       .keep_ms = draw(2),
				       .edits = &edit,
				       .count = 1 }));
	cr_assert_not(rig.result.mismatch);
	compare(r); /* without a sync */
	if (outcome->err) {
		cr_assert(!may_all || want.mailboxes == 0);
		cr_assert_eq(rig_changes(&rig, r->id), changes);
		edits_refused++;
		return;
	}
	cr_assert(all_have(r, want.mailboxes & ~old.mailboxes, EMAILS_ADD));
	cr_assert(all_have(r, old.mailboxes & ~want.mailboxes, EMAILS_REMOVE));
	cr_assert_eq(r->emails[body].mailboxes, want.mailboxes);
	cr_assert_eq(r->emails[body].keywords != want.keywords,
		     outcome->altered);
	edits_made++;
}

/* An index that is behind may refuse, but must reach the mailboxes later. */
static void do_edit_unsynced(struct reader *r)
{
	unsigned body = draw(RIG_BODIES);
	struct shown email = r->emails[body];
	struct emails_edit edit = draw_edit(body, &email);
	uint64_t changes = rig_changes(&rig, r->id);
	enum err err = rig_edit(
		&rig, (struct mailgroup_edit_emails){ .key = rig_key(r->id),
						      .edits = &edit,
						      .count = 1 });

	cr_assert(err == ERR_NONE || err == ERR_STALE);
	if (err || rig.result.outcomes[0].err)
		cr_assert_eq(rig_changes(&rig, r->id), changes);
}

static void check_replay(struct slice log)
{
	struct group other;

	group_open(&other);
	other.fsm.cluster_level = rig.g.fsm.cluster_level;
	machine_replay(&other.m, log, 7);
	cr_assert_eq(machine_hash(&other.m), machine_hash(&rig.g.m));
	group_close(&other);
}

static void run(uint64_t seed, const char *tune)
{
	static void (*const steps[])(struct reader * r) = {
		do_append,          do_append,  do_store, do_store,
		do_expunge,         do_expunge, do_copy,  do_adopt,
		do_staged_copy,     do_traits,  do_sync,  do_one_plan,
		do_one_plan,        do_edit,    do_edit,  do_edit_unsynced,
		do_forget_vanished,
	};

	fault_set_tune(tune);
	random_seeded_init(&seeded, seed);
	rig_open(&rig);
	for (size_t i = 0; i < RIG_BODIES; i++)
		for (size_t j = 0; j < ARRAY_LEN(rig.links[0]); j++)
			rig.links[i][j] = (uint8_t)draw(RIG_BODIES);
	for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
		readers[i].id = i + 1;
		memset(readers[i].traits, RIG_ALL_RIGHTS, RIG_MAILBOXES + 1);
	}
	for (unsigned i = 0; i < STEPS; i++) {
		struct reader *r = &readers[draw(ARRAY_LEN(readers))];

		steps[draw(ARRAY_LEN(steps))](r);
		if (i % 20 == 0)
			group_verify(&rig.g);
	}
	do_sync(&readers[0]);
	do_sync(&readers[1]);
	cr_assert(edits_made && edits_refused && adopted && revealed &&
			  forgotten,
		  "%u %u %u %u %u", edits_made, edits_refused, adopted,
		  revealed, forgotten);
	check_replay(buf_slice(&rig.log));
	rig_close(&rig);
	arena_fini(&arena);
}

Test(emails_model, whole_plans)
{
	run(1, NULL);
}

Test(emails_model, plans_of_two_notes)
{
	run(2, "email_notes=2");
}

Test(emails_model, plans_of_five_notes)
{
	run(3, "email_notes=5");
}
