/*
 * What a thin index allows between the commands of other readers' syncs.
 */
#include <criterion/criterion.h>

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
