/*
 * The commands of email indexes, uploads and submissions. rig_close verifies
 * all rows after each test.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "emails_rig.h"
#include "raft/apply/meta.h"
#include "raft/apply/slots.h"

static struct rig rig;
static struct arena arena;
static const uint64_t mailboxes[] = { 0, 1, 2, 3, 4 };

static void append(uint64_t mailbox, unsigned body, const char *keywords)
{
	cr_assert_eq(rig_append(&rig, mailbox, body, keywords), ERR_NONE);
	rig_sync(&rig, 1);
}

/* Body 0 is in mailboxes 1 and 2. */
static void setup(void)
{
	rig_open(&rig);
	append(1, 0, "");
	append(2, 0, "");
}

static void teardown(void)
{
	rig_close(&rig);
	arena_fini(&arena);
}

TestSuite(emails, .init = setup, .fini = teardown);

/* It sets keywords in mailbox 1, and moves the email from 2 to 3 and 4. */
static struct emails_edit wide_edit(void)
{
	return (struct emails_edit){ .kind = EMAILS_UPDATE,
				     .id = emails_id_of(&rig.hashes[0]),
				     .set = SLICE_LIT("$seen new "),
				     .add = { &mailboxes[3], 2 },
				     .remove = { &mailboxes[2], 1 } };
}

static void expect_refusal(struct emails_edit edit, uint64_t quota_messages,
			   enum err err)
{
	uint64_t changes = rig_changes(&rig, 1);

	cr_assert_not(rig_edit(&rig, (struct mailgroup_edit_emails){
					     .quota_messages = quota_messages,
					     .edits = &edit,
					     .count = 1 }));
	cr_expect_eq(rig.result.outcomes[0].err, err);
	cr_expect_eq(rig_changes(&rig, 1), changes);
}

/* ---- refusals ---- */

Test(emails, a_missing_right_changes_nothing)
{
	static const struct {
		uint64_t mailbox;
		uint8_t lacks;
		enum err err;
	} cases[] = {
		{ 1, EMAILS_SET_SEEN, ERR_DENIED },
		{ 1, EMAILS_SET_KEYWORDS, ERR_DENIED },
		{ 2, EMAILS_REMOVE, ERR_DENIED },
		{ 4, EMAILS_ADD, ERR_DENIED },
		{ 4, EMAILS_READ, ERR_DENIED },
		{ 4, RIG_ALL_RIGHTS, ERR_NONEXISTENT_PARENT },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		rig_set_traits(&rig, 1, cases[i].mailbox,
			       RIG_ALL_RIGHTS & ~cases[i].lacks);
		expect_refusal(wide_edit(), 0, cases[i].err);
		rig_set_traits(&rig, 1, cases[i].mailbox, RIG_ALL_RIGHTS);
	}
}

Test(emails, a_full_quota_refuses_growth_but_not_a_move)
{
	struct emails_edit edit = wide_edit();

	expect_refusal(edit, 2, ERR_OVERQUOTA);
	edit.add.count = 1;
	cr_assert_not(rig_edit(
		&rig, (struct mailgroup_edit_emails){ .quota_messages = 1,
						      .edits = &edit,
						      .count = 1 }));
	cr_expect_eq(rig.result.outcomes[0].err, ERR_NONE);
	group_expect_uids(&rig.g, 2, "");
	group_expect_uids(&rig.g, 3, "1");
}

/* Each is as long as a keyword can be. */
static const char *many_keywords(unsigned first, unsigned count)
{
	const char *text = "";

	for (unsigned i = first; i < first + count; i++)
		text = arena_printf(&arena, "%s%0*u ", text,
				    MAILGROUP_KEYWORD_NAME_MAX, i);
	return text;
}

Test(emails, a_mailbox_full_of_keywords_changes_nothing)
{
	append(4, 1, many_keywords(0, MAILGROUP_KEYWORDS_MAX));
	expect_refusal(wide_edit(), 0, ERR_LIMIT);
}

static void give_hidden_keyword(uint64_t mailbox)
{
	struct mailgroup_store_result result;

	cr_assert_not(group_store(&rig.g, mailbox, 1, "1", MAILGROUP_STORE_ADD,
				  0, "$Flagged", &result));
	group_store_done(&result);
	rig_sync(&rig, 1);
}

/* JMAP does not show such a keyword, but COPY takes it along. */
Test(emails, a_hidden_keyword_that_does_not_fit_changes_nothing)
{
	struct emails_edit edit = wide_edit();

	give_hidden_keyword(2);
	append(4, 1, many_keywords(0, MAILGROUP_KEYWORDS_MAX));
	edit.set = SLICE_NONE;
	expect_refusal(edit, 0, ERR_LIMIT);
}

Test(emails, a_hidden_keyword_needs_the_right_to_set_keywords)
{
	struct emails_edit edit = wide_edit();

	give_hidden_keyword(2);
	rig_set_traits(&rig, 1, 4, RIG_ALL_RIGHTS & ~EMAILS_SET_KEYWORDS);
	edit.set = SLICE_NONE;
	cr_assert_not(rig_edit(&rig, (struct mailgroup_edit_emails){
					     .edits = &edit, .count = 1 }));
	cr_expect_neq(group_row(&rig.g, 3, 1, 1).keywords.words[0], 0);
	cr_expect_eq(group_row(&rig.g, 4, 1, 1).keywords.words[0], 0);
}

Test(emails, a_hidden_keyword_stays_when_a_move_changes_others)
{
	struct emails_edit edit = wide_edit();
	struct mailgroup_keywords names;
	struct mailgroup_row row;
	bool has_it = false;

	give_hidden_keyword(2);
	cr_assert_not(rig_edit(&rig, (struct mailgroup_edit_emails){
					     .edits = &edit, .count = 1 }));
	row = group_row(&rig.g, 4, 1, 1);
	mailgroup_keywords_get(machine_ask(&rig.g.m), 4, &names);
	for (unsigned n = 0; n < names.count; n++)
		has_it |= slice_eq(names.names[n], SLICE_LIT("$Flagged")) &&
			  mailgroup_keyword_has(&row.keywords, n);
	cr_expect(has_it);
}

Test(emails, many_keywords_make_copies_cost_more)
{
	uint64_t ids[400];
	struct emails_edit edit = wide_edit();

	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		ids[i] = 3 + i;
	edit.add = (struct emails_ids){ ids, ARRAY_LEN(ids) };
	expect_refusal(edit, 0, ERR_NONEXISTENT_PARENT);
	edit.set = slice_str(many_keywords(0, MAILGROUP_KEYWORDS_MAX));
	expect_refusal(edit, 0, ERR_TOO_BIG);
}

Test(emails, a_claimed_copy_changes_nothing)
{
	struct mailgroup_claim claim = { .source = 2,
					 .group = 2,
					 .target = group_target(9),
					 .user = 1,
					 .uids = group_uids("1") };

	cr_assert_not(RIG_APPLY(&rig, claim, MAILGROUP_CLAIM, &claim));
	uidset_fini(&claim.uids);
	expect_refusal(wide_edit(), 0, ERR_INUSE);
}

Test(emails, a_deleted_target_changes_nothing)
{
	cr_assert_not(group_seal(&rig.g, 4));
	expect_refusal(wide_edit(), 0, ERR_NONEXISTENT_PARENT);
}

Test(emails, an_email_must_exist_once_and_be_in_a_mailbox)
{
	struct emails_edit edit = wide_edit();

	edit.add.count = 0;
	edit.replaces_mailboxes = true;
	expect_refusal(edit, 0, ERR_INVALID);
	edit = wide_edit();
	edit.id = emails_id_of(&rig.hashes[1]);
	expect_refusal(edit, 0, ERR_NOTFOUND);
	edit.kind = EMAILS_CREATE;
	edit.message = group_message(0, 0);
	expect_refusal(edit, 0, ERR_EXISTS);
}

/* ---- conditions ---- */

Test(emails, a_condition_needs_the_state_and_a_complete_index)
{
	const struct emails_edit edit = wide_edit();
	struct mailgroup_edit_emails command = {
		.conditional = true,
		.state = rig_header(&rig, 1).states[EMAILS_OF_EMAIL],
		.edits = &edit,
		.count = 1,
	};
	uint64_t changes;

	cr_assert_not(rig_append(&rig, 3, 1, ""));
	cr_expect_eq(rig_edit(&rig, command), ERR_STALE);
	rig_sync(&rig, 1);
	changes = rig_changes(&rig, 1);
	cr_assert_not(rig_edit(&rig, command));
	cr_expect(rig.result.mismatch);
	cr_expect_eq(rig_changes(&rig, 1), changes);
	command.state = rig.result.old_state;
	cr_assert_not(rig_edit(&rig, command));
	cr_expect_not(rig.result.mismatch);
	group_expect_uids(&rig.g, 4, "1");
}

Test(emails, without_a_condition_only_the_named_copies_must_be_current)
{
	const struct emails_edit edit = wide_edit();
	const struct mailgroup_edit_emails command = { .edits = &edit,
						       .count = 1 };
	struct mailgroup_store_result result;

	cr_assert_not(group_store(&rig.g, 2, 1, "1", MAILGROUP_STORE_ADD, 0,
				  "other", &result));
	group_store_done(&result);
	cr_expect_eq(rig_edit(&rig, command), ERR_STALE);
	rig_sync(&rig, 1);
	cr_assert_not(rig_append(&rig, 1, 1, ""));
	cr_assert_not(rig_edit(&rig, command));
	cr_expect_eq(rig.result.outcomes[0].err, ERR_NONE);
}

/* ---- threads ---- */

Test(emails, threads_never_merge_and_survive_a_move)
{
	struct mailgroup_copy_result result;

	rig.links[1][0] = 11;
	rig.links[2][0] = 22;
	rig.links[3][0] = 22;
	rig.links[3][1] = 11;
	rig.links[4][0] = 44;
	rig.links[4][1] = 11;
	for (unsigned body = 1; body <= 4; body++)
		append(3, body, "");
	cr_assert_not(group_copy(&rig.g, 3, 1, "1:4", true, &result));
	uidset_fini(&result.copied);
	memset(rig.links, 0, sizeof(rig.links));
	fault_set_tune("email_notes=1");
	rig_sync(&rig, 1);
	cr_expect_eq(rig_email(&rig, 1, 1).thread, 11);
	cr_expect_eq(rig_email(&rig, 1, 2).thread, 22);
	cr_expect_eq(rig_email(&rig, 1, 3).thread, 22);
	cr_expect_eq(rig_email(&rig, 1, 4).thread, 11);
	cr_expect_eq(rig_header(&rig, 1).states[EMAILS_OF_THREAD], 5);
}

/* ---- the log ---- */

static void recover(void)
{
	struct machine *m = &rig.g.m;
	const struct command_at at = { .index = ++m->index, .term = 9 };
	const struct command command = { .kind = COMMAND_RECOVER,
					 .proposed_at_ms = m->now_ms };
	struct slots_answer answer;

	machine_begin(m);
	slots_apply(m->write, m->fsm, &command, &at, &answer);
}

Test(emails, a_recovery_invalidates_all_states)
{
	struct emails_header before = rig_header(&rig, 1), after;

	recover();
	rig_sync(&rig, 1);
	after = rig_header(&rig, 1);
	for (size_t i = 0; i < EMAILS_TYPES; i++)
		cr_expect_geq(after.floors[i],
			      before.states[i] + MAILGROUP_RECOVER_MODSEQS);
	cr_expect_eq(rig_email(&rig, 1, 0).live, 2);
}

#ifdef ENABLE_FAULTS
static bool has_change(uint64_t number)
{
	struct emails_change change;

	return emails_change_get(machine_ask(&rig.g.m), rig_key(1),
				 EMAILS_OF_EMAIL, number, &change);
}

Test(emails, the_log_keeps_its_last_changes)
{
	struct emails_header header;

	fault_set_tune("email_changes=4");
	for (unsigned body = 1; body <= 8; body++)
		append(1, body, "");
	header = rig_header(&rig, 1);
	cr_expect_eq(header.states[EMAILS_OF_EMAIL], 10);
	cr_expect_eq(header.floors[EMAILS_OF_EMAIL], 6);
	for (uint64_t number = 1; number <= 10; number++)
		cr_expect_eq(has_change(number), number > 6);
	recover();
	append(1, 9, "");
	append(1, 10, "");
	for (uint64_t number = 1; number <= 10; number++)
		cr_expect_not(has_change(number));
}
#endif

/* ---- uploads and submissions ---- */

static enum err upload(uint64_t user, unsigned body, uint64_t quota)
{
	const struct mailgroup_upload command = { .user = user,
						  .quota = quota,
						  .hash = group_hash(body),
						  .size = 10 };

	return RIG_APPLY(&rig, upload, MAILGROUP_UPLOAD, &command);
}

static bool has_upload(uint64_t user, unsigned body)
{
	struct sha256 hash = group_hash(body);
	struct emails_upload found;

	return emails_upload_get(machine_ask(&rig.g.m), user,
				 emails_id_of(&hash), &found);
}

static enum err step(struct mailgroup_emails_step command)
{
	return RIG_APPLY(&rig, emails_step, MAILGROUP_EMAILS_STEP, &command);
}

Test(emails, the_oldest_uploads_of_the_user_make_room)
{
	cr_assert_not(upload(2, 1, 20));
	cr_assert_not(upload(1, 1, 20));
	cr_assert_not(upload(1, 2, 20));
	cr_assert_not(upload(1, 1, 20));
	cr_assert_not(upload(1, 3, 20));
	cr_expect_eq(upload(1, 4, 9), ERR_OVERQUOTA);
	cr_expect(has_upload(1, 1) && has_upload(1, 3) && has_upload(2, 1));
	cr_expect_not(has_upload(1, 2) || has_upload(1, 4) || has_upload(2, 3));
	group_expect_uids(&rig.g, OUTBOX_MAILBOX, "1,4:5");
}

Test(emails, the_number_of_uploads_is_limited)
{
	for (unsigned body = 0; body <= EMAILS_UPLOADS_MAX; body++)
		cr_assert_not(upload(1, body, UINT64_MAX));
	cr_expect_not(has_upload(1, 0));
	cr_expect(has_upload(1, 1));
}

Test(emails, uploads_expire)
{
	struct mailgroup_emails_step expire = { .action = EMAILS_EXPIRE };

	cr_assert_not(upload(1, 1, 20));
	rig.g.m.now_ms += 1000;
	cr_assert_not(upload(1, 2, 20));
	expire.number = emails_next_expiry_ms(machine_ask(&rig.g.m)) - 1;
	cr_assert_not(step(expire));
	cr_expect(has_upload(1, 1));
	expire.number++;
	cr_assert_not(step(expire));
	cr_expect(!has_upload(1, 1) && has_upload(1, 2));
	group_expect_uids(&rig.g, OUTBOX_MAILBOX, "2");
}

Test(emails, a_submission_outlives_its_record)
{
	const struct slice to[] = { SLICE_LIT("a@x"), SLICE_LIT("b@x") };
	const struct mailgroup_submit command = {
		.key = rig_key(1),
		.owner = { 1, 1, SLICE_LIT("john") },
		.hash = rig.hashes[0],
		.size = 100,
		.recipients = to,
		.count = ARRAY_LEN(to),
		.record = SLICE_LIT("{}"),
	};
	const struct mailgroup_emails_step forget = { .action = EMAILS_FORGET,
						      .key = rig_key(1),
						      .anchor = 1,
						      .number = 1 };

	cr_assert_not(RIG_APPLY(&rig, submit, MAILGROUP_SUBMIT, &command));
	cr_expect_eq(step(forget), ERR_NONE);
	cr_expect_eq(step(forget), ERR_NOTFOUND);
	cr_expect_eq(rig_header(&rig, 1).states[EMAILS_OF_SUBMISSION], 2);
	group_expect_uids(&rig.g, OUTBOX_MAILBOX, "1:2");
}

/* ---- moving an index ---- */

static size_t export_all(struct slice *chunks_r, size_t max)
{
	struct emails_export export = { .offset = 0 };
	struct buf rows = { 0 };
	size_t count = 0;

	while (emails_export_next(machine_ask(&rig.g.m), rig_key(1), &export,
				  &rows)) {
		cr_assert_lt(count, max);
		chunks_r[count++] = arena_slice(&arena, buf_slice(&rows));
		buf_clear(&rows);
	}
	buf_fini(&rows);
	return count;
}

Test(emails, a_late_runner_does_not_replace_a_newer_move)
{
	struct mailgroup_emails_step command = { .action = EMAILS_EXPECT,
						 .key = rig_key(1) };

	for (uint32_t level = 19; level <= 20; level++) {
		machine_begin(&rig.g.m);
		meta_set_feature_level(rig.g.m.write, level);
		for (command.number = 8; command.number >= 7; command.number--)
			cr_assert_not(step(command));
		cr_expect_eq(emails_incoming(machine_ask(&rig.g.m),
					     command.key.root),
			     level == 19 ? 7 : 8);
	}
}

Test(emails, an_index_with_a_large_row_arrives_with_only_a_new_version)
{
	struct mailgroup_emails_step command = { .action = EMAILS_DROP,
						 .key = rig_key(1) };
	struct slice sent[8], arrived[8];
	size_t count, differences = 0;

	for (unsigned i = 1; i <= RIG_MAILBOXES; i++)
		append(i, 0, many_keywords(1000 * i, MAILGROUP_KEYWORDS_MAX));
	cr_assert_gt(rig_email(&rig, 1, 0).keywords.len, 50000);
	count = export_all(sent, ARRAY_LEN(sent));
	cr_expect_eq(step(command), ERR_STALE);
	command.number = rig_header(&rig, 1).version;
	cr_assert_not(step(command));
	cr_assert_eq(export_all(arrived, ARRAY_LEN(arrived)), 0);

	command.action = EMAILS_RECEIVE;
	cr_expect_eq(step(command), ERR_STALE);
	command.action = EMAILS_EXPECT;
	cr_assert_not(step(command));
	command.action = EMAILS_RECEIVE;
	for (size_t i = 0; i < count; i++) {
		cr_expect_eq(rig_header(&rig, 1).version, 0);
		command.rows = sent[i];
		cr_assert_not(step(command));
	}
	cr_expect_eq(step(command), ERR_EXISTS);
	cr_assert_eq(export_all(arrived, ARRAY_LEN(arrived)), count);
	for (size_t i = 0; i < count; i++) {
		cr_assert_eq(sent[i].len, arrived[i].len);
		for (size_t at = 0; at < sent[i].len; at++)
			differences += sent[i].data[at] != arrived[i].data[at];
	}
	cr_expect_eq(differences, 1);
	cr_expect_eq(rig_header(&rig, 1).version, command.number + 1);
}
