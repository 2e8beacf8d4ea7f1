/*
 * What a thin index allows between the commands of other readers' syncs.
 */
#include <criterion/criterion.h>

#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_thin.h"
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

Test(emails_thin, another_readers_folder_stops_access_until_its_mail_is_gone)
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
	cr_assert(follows(BOB));
	cr_assert_not(follows(ANN));
	cr_assert_eq(destroy(BOB, 2), ERR_NOTFOUND);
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
