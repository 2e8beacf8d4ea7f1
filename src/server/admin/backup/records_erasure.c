/*
 * The records of erasures, by which a restore leaves those users out:
 *
 *   {"kind":"erasure", "name", "time_ms", "identities":[{"cluster", "id"}]}
 */
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/undo/erasure.h"
#include "node/core/node.h"
#include "server/admin/backup/records.h"

void records_of_erasures(struct store_txn *txn, json_t *records)
{
	struct erasure erasure = { .id = 0 };
	struct erasure_identity identity;

	while (erasure_next(txn, erasure.id, false, &erasure)) {
		json_t *record = record_add(records, "erasure", erasure.name);
		json_t *identities = json_array();

		while (erasure_identity_next(&erasure.identities, &identity))
			field_append(identities,
				     FIELDS("cluster", identity.cluster, "id",
					    identity.id));
		field_set_number(record, "time_ms", erasure.time_ms);
		field_set(record, "identities", identities);
	}
}

/* This cluster may have been restored or copied before the erasure. */
static bool has_account(struct record_step *step, struct slice name,
			struct erasure_identity identity)
{
	struct record_source source = {
		.cluster = identity.cluster,
		.is_own = slice_eq(identity.cluster,
				   slice_str(step->node->identity.cluster)),
	};
	uint64_t id = record_source_user(&source, step->txn, identity.id);
	struct directory_user user;

	return undo_user_find(step->txn, id, &user) ||
	       (directory_user_find(step->txn, name, &user) && user.id == id);
}

/* Otherwise the name would decide for this cluster's earlier snapshots. */
static void spare_namesake(struct record_step *step, struct slice name,
			   struct buf *identities)
{
	const struct erasure_identity nobody = {
		slice_str(step->node->identity.cluster), 0
	};
	struct directory_user user;

	if (directory_user_resolve(step->txn, name, step->default_domain,
				   &user))
		erasure_identity_add(identities, nobody);
}

enum err record_plan_erasure(struct record_step *step)
{
	struct directory_user_erase command = {
		.action = ERASURE_RECORD,
		.erasure = { .name = record_text(step, "name"),
			     .time_ms = field_number(step->record, "time_ms") },
	};
	struct buf identities = { 0 };
	const char *refusal = NULL;
	bool is_new = false;
	enum err err = ERR_END;
	const json_t *item;

	if (!node_has(step->node, FEATURE_ERASURE))
		refusal = "the cluster's upgrade is not finished";
	FIELD_EACH (json_object_get(step->record, "identities"), item) {
		const struct erasure_identity identity = {
			slice_str(field_string(item, "cluster")),
			field_number(item, "id")
		};

		erasure_identity_add(&identities, identity);
		if (identity.id == 0 ||
		    erasure_has_identity(step->txn, identity))
			continue;
		is_new = true;
		if (has_account(step, command.erasure.name, identity))
			refusal = "the user has an account here; see "
				  "`murderctl user erase`";
	}
	spare_namesake(step, command.erasure.name, &identities);
	command.erasure.identities = buf_slice(&identities);
	if (is_new && refusal)
		record_report(step, "the erasure of %.*s, as %s",
			      SLICE_FMT(command.erasure.name), refusal);
	else if (is_new)
		err = RECORD_PROPOSE(step, USER_ERASE, user_erase, &command);
	buf_fini(&identities);
	return err;
}
