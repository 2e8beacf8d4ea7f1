/*
 * The records of an old copy (old_copy.h): one for each part of its marks.
 */
#include "cluster/directory/migration/old_copy.h"
#include "server/admin/backup/records.h"

static void add_parts(struct store_txn *txn, const struct old_copy *copy,
		      struct slice user, json_t *records)
{
	for (uint32_t part = 0; part < copy->parts; part++) {
		json_t *record = record_add(records, "old_copy", copy->top);

		field_set_text(record, "user", user);
		field_set_text(record, "backend", copy->backend);
		field_set_text(record, "address", copy->address);
		field_set_text(record, "login", copy->login);
		field_set_number(record, "inbox_id", copy->inbox_id);
		field_set(record, "located", copy->located);
		field_set(record, "all_domains", copy->all_domains);
		field_set_number(record, "part", part);
		field_set_text(record, "marks",
			       old_copy_part(txn, copy->root, part));
	}
}

void records_of_old_copy(struct store_txn *txn,
			 const struct directory_user *user, json_t *records)
{
	struct old_copy copy;

	if (old_copy_find(txn, user->id, &copy))
		add_parts(txn, &copy, user->name, records);
}

void records_of_shared_old_copies(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct old_copy copy;

	old_copy_walk(&walk, txn);
	while (directory_has_backends(txn) && old_copy_next(&walk, &copy))
		if (!names_is_personal(copy.top) &&
		    old_copy_is_current(txn, &copy))
			add_parts(txn, &copy, SLICE_NONE, records);
	directory_walk_end(&walk);
}

/* A record that the cluster has stays. */
enum err record_plan_old_copy(struct record_step *step)
{
	const struct directory_old_copy_put put = {
		.copy.top = record_text(step, "name"),
		.copy.backend = record_text(step, "backend"),
		.copy.address = record_text(step, "address"),
		.copy.login = record_text(step, "login"),
		.copy.inbox_id = field_number(step->record, "inbox_id"),
		.copy.located = field_flag(step->record, "located"),
		.copy.all_domains = field_flag(step->record, "all_domains"),
		.user = record_text(step, "user"),
		.part = (uint32_t)field_number(step->record, "part"),
		.marks = record_text(step, "marks"),
	};
	struct directory_backend backend;
	struct directory_user user;
	struct old_copy now;
	bool exists = old_copy_find_top(step->txn, put.copy.backend,
					put.copy.top, &now);

	if (step->done > 0 || put.part != (exists ? now.parts : 0) ||
	    !directory_backend_find(step->txn, put.copy.backend, &backend))
		return ERR_END;
	if (put.user.len > 0 &&
	    (!directory_user_find(step->txn, put.user, &user) ||
	     (exists && now.root != user.id)))
		return ERR_END;
	return RECORD_PROPOSE(step, OLD_COPY_PUT, old_copy_put, &put);
}
