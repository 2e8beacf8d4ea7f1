/*
 * The directory's feed of changes, for a request whose transaction is older
 * than the journal's position.
 */
#include <criterion/criterion.h>

#include "cluster/directory/directory_command.h"
#include "../master.h"
#include "server/offsite/changes.h"

static void add_foreign_mailbox(struct rig *rig)
{
	struct directory_grant_put put = {
		.grant = { SLICE_LIT(RIG_JOHN), SLICE_LIT("be1"), false },
	};
	struct mupdate_ask_write ask = {
		.write = MUPDATE_ACTIVATE,
		.name = SLICE_LIT("user.far"),
		.location = SLICE_LIT("be1!default"),
		.acl = SLICE_LIT("far\tlr\t"),
	};
	struct buf body = { 0 };
	struct asker *john;

	cr_assert_eq(directory_grant_put_encode(&put, &body), ERR_NONE);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_GRANT_PUT, &body), ERR_NONE);
	john = asker_new(rig, RIG_JOHN);
	cr_assert_eq(asker_ask(john, &ask.ask, MUPDATE_ASK_WRITE), ERR_NONE);
	asker_free(&john);
}

Test(changes, a_foreign_mailbox_that_is_newer_than_the_request_is_reported)
{
	struct rig *rig = rig_new();
	struct store_txn *txn = rig_read(rig, 0);
	json_t *request = json_object();
	json_t *answer;

	while (!json_object_get(request, "since")) {
		cr_assert_eq(changes_of_directory(txn, request, &answer),
			     ERR_NONE);
		json_object_set(request, "since",
				json_object_get(answer, "position"));
		json_decref(answer);
	}
	add_foreign_mailbox(rig);
	cr_assert_eq(changes_of_directory(txn, request, &answer), ERR_NONE);
	cr_expect(field_flag(answer, "known"));
	cr_expect(field_flag(answer, "foreign"));
	json_decref(answer);
	json_decref(request);
	store_end(&txn);
	rig_free(&rig);
}
