/*
 * What a thin index allows between the commands of other readers' syncs.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "emails_rig.h"
#include "raft/apply/meta.h"

#define ANN 3
#define BOB 4
#define COMMON EMAILS_COMMON_FIRST

static struct rig rig;

static void join(uint64_t reader)
{
	struct buf notes = { 0 };

	emails_note_add(
		&(struct emails_note){
			.kind = EMAILS_NOTE_JOIN,
			.copy.mailbox = 1,
			.join = { .common = COMMON,
				  .folders = rig_header(&rig, COMMON).folders,
				  .epoch = RIG_EPOCH } },
		&notes);
	rig_write_notes(&rig, reader, &notes, false);
}

static bool may_read(uint64_t reader)
{
	struct emails_source source;

	return emails_source_get(machine_ask(&rig.g.m), rig_key(reader),
				 &source);
}

static bool follows(uint64_t reader)
{
	rig_write_notes(&rig, reader, &(struct buf){ 0 }, true);
	return may_read(reader);
}

static enum err destroy(uint64_t reader, unsigned body)
{
	const struct emails_edit edit = {
		.kind = EMAILS_DESTROY, .id = emails_id_of(&rig.hashes[body])
	};
	enum err err = rig_edit(
		&rig, (struct mailgroup_edit_emails){ .key = rig_key(reader),
						      .edits = &edit,
						      .count = 1 });

	return err ? err : rig.result.outcomes[0].err;
}

/* Body n is in mailbox n. Both readers have only mailbox 1. */
static void set_up(void)
{
	rig_open(&rig);
	for (unsigned n = 1; n <= 2; n++)
		cr_assert_not(rig_append(&rig, n, n, ""));
	meta_set_feature_level(rig.g.m.write,
			       feature_level(FEATURE_COMMON_INDEXES));
	for (uint64_t reader = ANN; reader <= BOB; reader++) {
		rig_set_traits(&rig, reader, 1, RIG_ALL_RIGHTS);
		join(reader);
		rig_sync(&rig, COMMON);
		cr_assert(follows(reader));
	}
	cr_assert_eq(rig_email(&rig, COMMON, 1).live, 1);
}

static void tear_down(void)
{
	group_verify(&rig.g);
	rig_close(&rig);
}

TestSuite(emails_thin, .init = set_up, .fini = tear_down);

Test(emails_thin, another_readers_folder_stops_access_for_good)
{
	rig_set_traits(&rig, ANN, 2, RIG_ALL_RIGHTS);
	join(ANN);
	cr_assert_not(may_read(BOB));
	rig_sync(&rig, COMMON);
	cr_assert_not(follows(BOB));
	cr_assert_eq(destroy(BOB, 2), ERR_STALE);
	join(BOB);
	cr_assert_not(may_read(BOB));
	cr_assert_not(follows(BOB));
	rig_sync(&rig, COMMON);
	cr_assert_not(follows(BOB));
}

Test(emails_thin, a_lost_folder_stops_access_until_its_mail_is_gone)
{
	rig_set_traits(&rig, BOB, 1, EMAILS_LISTED);
	join(BOB);
	cr_assert_not(may_read(BOB));
	rig_sync(&rig, COMMON);
	cr_assert(follows(BOB));
	cr_assert_not(follows(ANN));
	cr_assert_eq(destroy(BOB, 1), ERR_NOTFOUND);
}

static bool has_seen(uint64_t user, unsigned body)
{
	struct emails_email email = rig_email(&rig, COMMON, body);
	struct buf moved = { 0 }, keywords = { 0 };
	struct emails_viewer viewer = { .txn = machine_ask(&rig.g.m),
					.key = rig_key(COMMON),
					.user = user,
					.moved = &moved };
	bool seen;

	email.keywords = SLICE_NONE;
	cr_assert(emails_keywords_for(&viewer, &email, &keywords));
	seen = keywords.len > 0;
	buf_fini(&moved);
	buf_fini(&keywords);
	return seen;
}

Test(emails_thin, seen_follows_a_move_before_the_next_sync)
{
	struct uid_range uids = { 1, 2 };
	const struct mailgroup_copy move = { .source = 1,
					     .target = rig_target(3),
					     .move = true,
					     .uids = { .ranges = &uids,
						       .count = 1 } };

	cr_assert_not(rig_append(&rig, 1, 5, "$seen "));
	rig_set_traits(&rig, ANN, 3, RIG_ALL_RIGHTS);
	join(ANN);
	rig_sync(&rig, COMMON);
	cr_assert_not(RIG_APPLY(&rig, copy, MAILGROUP_COPY, &move));
	cr_assert(has_seen(1, 5));
	cr_assert_not(has_seen(1, 1));
	cr_assert_not(has_seen(ANN, 5));
}

Test(emails_thin, a_lost_right_stops_access_at_once)
{
	rig_set_traits(&rig, BOB, 1, EMAILS_LISTED);
	cr_assert_not(may_read(BOB));
	cr_assert_not(follows(BOB));
	cr_assert(may_read(ANN));
}

Test(emails_thin, an_edit_has_the_rights_of_its_reader)
{
	rig_set_traits(&rig, BOB, 1, EMAILS_LISTED | EMAILS_READ);
	cr_assert_eq(destroy(BOB, 1), ERR_DENIED);
	cr_assert_eq(destroy(COMMON, 1), ERR_STALE);
	cr_assert_eq(destroy(ANN, 1), ERR_NONE);
}

#ifdef ENABLE_FAULTS
Test(emails_thin, an_edit_that_is_too_big_reads_no_copy)
{
	uint64_t ids[EMAILS_BOUNDED_COPIES_MAX / 2 - 2]; /* two leave room */
	const struct emails_edit edit = { .kind = EMAILS_UPDATE,
					  .id = emails_id_of(&rig.hashes[1]),
					  .add = { ids, ARRAY_LEN(ids) } };
	const struct emails_edit edits[] = { edit, edit, edit };
	const char *probe = "emails: copies are read for $seen";
	uint64_t hits[2];

	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		ids[i] = 1 + i;
	for (size_t more = 0; more < 2; more++) {
		const struct mailgroup_edit_emails command = {
			.key = rig_key(ANN),
			.edits = edits,
			.count = ARRAY_LEN(edits) - 1 + more,
			.bounded = true
		};

		hits[more] = fault_probe_hits(probe);
		cr_assert_not(rig_edit(&rig, command));
		hits[more] = fault_probe_hits(probe) - hits[more];
	}
	cr_assert_eq(rig.result.outcomes[2].err, ERR_TOO_BIG);
	cr_assert_eq(hits[1], hits[0]);
}
#endif

static unsigned count_filled(void)
{
	struct emails_walk walk;
	unsigned count = 0;

	emails_walk_begin(&walk, machine_ask(&rig.g.m),
			  emails_row_key(rig_key(COMMON), EMAILS_ROW_FILLED),
			  SLICE_NONE);
	while (emails_walk_next(&walk))
		count++;
	emails_walk_end(&walk);
	return count;
}

static void change_folder(uint64_t reader, uint64_t mailbox, uint8_t traits)
{
	rig_set_traits(&rig, reader, mailbox, traits);
	join(reader);
	rig_sync(&rig, COMMON);
	cr_assert(follows(reader));
}

Test(emails_thin, lost_folders_leave_one_row_that_keeps_others_out)
{
	for (uint64_t mailbox = 10; mailbox < 20; mailbox++) {
		cr_assert_not(rig_append(&rig, mailbox, 5, ""));
		change_folder(ANN, mailbox, RIG_ALL_RIGHTS);
		change_folder(ANN, mailbox, 0);
	}
	cr_assert_eq(count_filled(), 2);
	cr_assert_not(follows(BOB));
	cr_assert_eq(destroy(ANN, 1), ERR_NONE);
	cr_assert_not(follows(BOB));
}

Test(emails_thin, a_folder_that_all_have_had_keeps_no_reader_out)
{
	change_folder(ANN, 2, RIG_ALL_RIGHTS);
	change_folder(BOB, 2, RIG_ALL_RIGHTS);
	change_folder(ANN, 2, 0);
	change_folder(BOB, 2, 0);
	cr_assert(follows(ANN));
}

Test(emails_thin, an_index_of_an_older_release_stays_whole)
{
	join(1);
	rig_sync(&rig, 1);
	cr_assert_eq(rig_email(&rig, 1, 2).live, 1);
	cr_assert(may_read(BOB));
}

Test(emails_thin, an_imported_seen_changes_the_state_of_any_index)
{
	struct mailgroup_adopt_flags one = { .uid = 1 };
	const struct mailgroup_adopt_sync import = { .target = { 1, RIG_ROOT,
								 1 },
						     .user = 1,
						     .seen_only = true,
						     .messages = &one,
						     .count = 1 };
	const uint64_t indexes[] = { 1, COMMON };
	uint64_t states[2][ARRAY_LEN(indexes)];

	for (size_t turn = 0; turn < 2; turn++) {
		one.flags = turn ? MAILGROUP_SEEN : 0;
		cr_assert_not(RIG_APPLY(&rig, adopt_sync, MAILGROUP_ADOPT_SYNC,
					&import));
		for (size_t i = 0; i < ARRAY_LEN(indexes); i++) {
			rig_sync(&rig, indexes[i]);
			states[turn][i] = rig_header(&rig, indexes[i])
						  .states[EMAILS_OF_EMAIL];
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(indexes); i++)
		cr_assert_gt(states[1][i], states[0][i]);
}
