/*
 * Applies the commands about objects (objects_command.h), and keeps the live
 * bytes of each object exact while other commands add and delete messages.
 *
 * "Model step" is a step of test/model/objects.pml.
 */
#include "cluster/mailgroup/objects/objects_row.h"

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "raft/apply/meta.h"
#include "raft/apply/missing.h"
#include "store/bodies/body_watch.h"

/* ---- live bytes ---- */

static void count_live(struct mailgroup_apply *a,
		       const struct mailgroup_place *place)
{
	struct mailgroup_object object;

	if (!row_want(a->txn,
		      mailgroup_object_find(a->txn, &place->object, &object)))
		return;
	object.live_bodies++;
	object.live_bytes += place->length;
	object.dead_since_ms = 0;
	object_row_put(a, &object);
}

static void count_dead(struct mailgroup_apply *a,
		       const struct mailgroup_place *place)
{
	struct mailgroup_object object;

	if (!row_want(a->txn,
		      mailgroup_object_find(a->txn, &place->object, &object) &&
			      object.live_bodies > 0 &&
			      object.live_bytes >= place->length))
		return;
	object.live_bytes -= place->length;
	if (--object.live_bodies == 0)
		object.dead_since_ms = a->command->proposed_at_ms;
	object_row_put(a, &object);
}

void objects_before_ref_add(struct mailgroup_apply *a,
			    const struct sha256 *hash)
{
	struct mailgroup_place place;

	if (mailgroup_place_find(a->txn, hash, &place) &&
	    !mailgroup_body_is_live(a->txn, hash))
		count_live(a, &place);
}

void objects_after_ref_delete(struct mailgroup_apply *a,
			      const struct sha256 *hash)
{
	struct mailgroup_place place;

	if (!mailgroup_place_find(a->txn, hash, &place) ||
	    mailgroup_body_is_live(a->txn, hash))
		return;
	count_dead(a, &place);
	buf_add(a->dead, hash, sizeof(*hash));
}

/* A head is plain text, and its object may stay for years. */
void objects_drop_dead_heads(struct mailgroup_apply *a)
{
	const struct sha256 *dead = (const void *)a->dead->data;

	for (size_t i = 0; i < a->dead->len / sizeof(*dead); i++) {
		struct mailgroup_place place;

		if (!mailgroup_place_find(a->txn, &dead[i], &place) ||
		    place.head == 0 || mailgroup_body_is_live(a->txn, &dead[i]))
			continue;
		head_rows_delete(a, place.head);
		place.head = 0;
		place_rows_put(a, &place);
	}
	buf_fini(a->dead);
}

/* ---- places ---- */

static void remove_place(struct mailgroup_apply *a,
			 const struct mailgroup_place *place)
{
	if (mailgroup_body_is_live(a->txn, &place->hash))
		count_dead(a, place);
	place_rows_delete(a, place);
}

static void add_place(struct mailgroup_apply *a,
		      const struct mailgroup_place *place)
{
	place_rows_put(a, place);
	if (mailgroup_body_is_live(a->txn, &place->hash))
		count_live(a, place);
	missing_placed(a->txn, &place->hash);
}

/* Only a faulty proposer gives two bodies the same record. */
static bool is_taken(struct store_txn *txn, const struct mailgroup_place *place)
{
	struct mailgroup_place other;

	return mailgroup_place_next(txn, &place->object, place->offset,
				    &other) &&
	       other.offset == place->offset;
}

static void recall_body(void *apply, const struct sha256 *hash)
{
	struct mailgroup_apply *a = apply;
	struct mailgroup_place place;

	if (!mailgroup_place_find(a->txn, hash, &place))
		return;
	PROBE("objects: a placed body is brought again");
	/* A running sweep may have passed over its references. */
	if (!MUTANT("recall_unmarked"))
		body_watch_add(a->fsm->watch, hash);
	remove_place(a, &place);
	head_rows_delete(a, place.head);
}

/* Model step O8. */
void objects_recall_brought(struct mailgroup_apply *a)
{
	if (store_count(a->txn, MAILGROUP_TABLE_PLACE) > 0)
		MUST(mailgroup_command_bodies(a->command->kind,
					      a->command->body, recall_body,
					      a) == ERR_NONE);
}

/* Model step O7. A body that the group has stays put: it may be new mail. */
void objects_adopt_place(struct mailgroup_apply *a,
			 const struct mailgroup_object *object,
			 const struct mailgroup_place *place, struct slice head)
{
	struct mailgroup_place adopted = *place;
	struct mailgroup_object listed;
	struct mailgroup_place old;

	if (mailgroup_body_is_live(a->txn, &place->hash) &&
	    !meta_is_lost(a->txn, &place->hash)) {
		PROBE("objects: the target of a move has the body already");
		return;
	}
	if (mailgroup_place_find(a->txn, &place->hash, &old)) {
		remove_place(a, &old);
		head_rows_delete(a, old.head);
	}
	if (!mailgroup_object_find(a->txn, &object->id, &listed)) {
		listed.key = object->key;
		listed.dead_since_ms = a->command->proposed_at_ms;
	}
	if (listed.size < object->size) {
		listed.size = object->size;
		object_row_put(a, &listed);
	}
	PROBE("objects: a move carries a place");
	if (is_taken(a->txn, place))
		return;
	adopted.head = head_rows_add(a, head);
	add_place(a, &adopted);
}

/* ---- commands ---- */

enum err
mailgroup_apply_object_prepare(struct mailgroup_apply *a,
			       struct mailgroup_object_prepare *command)
{
	struct mailgroup_more_result result;

	result.more = mailgroup_refs_fill(a, command->rows);
	mailgroup_more_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

enum err
mailgroup_apply_object_reserve(struct mailgroup_apply *a,
			       struct mailgroup_object_reserve *command)
{
	struct mailgroup_object object;

	if (!mailgroup_refs_status(a->txn).filled)
		return ERR_END;
	if (mailgroup_object_find(a->txn, &command->id, &object))
		return ERR_EXISTS;
	object.key = command->key;
	object.dead_since_ms = a->command->proposed_at_ms;
	object_row_put(a, &object);
	return ERR_NONE;
}

/* Model step O4. False: it is skipped. */
static bool place_body(struct mailgroup_apply *a, const struct object_id *id,
		       const struct mailgroup_placing *body)
{
	struct mailgroup_place place = {
		.hash = body->hash,
		.object = *id,
		.offset = body->offset,
		.length = body->length,
	};
	struct mailgroup_place old;
	bool was_placed = mailgroup_place_find(a->txn, &body->hash, &old);

	if (!object_id_eq(&old.object, &body->from) ||
	    !mailgroup_body_is_live(a->txn, &body->hash) ||
	    is_taken(a->txn, &place)) {
		PROBE("objects: a body has changed before its PLACE");
		return false;
	}
	if (was_placed) {
		remove_place(a, &old);
	} else {
		body_watch_release(a->fsm->watch, &body->hash);
		atomic_fetch_add(&a->fsm->placed_bytes, body->length);
	}
	place.head = was_placed ? old.head : head_rows_add(a, body->head);
	add_place(a, &place);
	return true;
}

enum err mailgroup_apply_object_place(struct mailgroup_apply *a,
				      struct mailgroup_object_place *command)
{
	struct mailgroup_object_place_result result = { 0 };
	struct mailgroup_object object;

	if (!mailgroup_object_find(a->txn, &command->id, &object))
		return ERR_NOTFOUND;
	if (object.size != 0 && object.size != command->size)
		return ERR_INVALID;
	object.size = command->size;
	object_row_put(a, &object);
	for (size_t i = 0; i < command->count; i++)
		result.placed +=
			place_body(a, &command->id, &command->bodies[i]);
	mailgroup_object_place_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

static bool find_due(struct mailgroup_apply *a, uint64_t grace_ms,
		     struct mailgroup_object *object_r)
{
	uint64_t now_ms = a->command->proposed_at_ms;

	return object_row_oldest_dead(a->txn, object_r) &&
	       now_ms >= object_r->dead_since_ms &&
	       now_ms - object_r->dead_since_ms >= grace_ms;
}

/* The object goes last, so it stays listed while a place is in it. */
static void forget_one_row(struct mailgroup_apply *a,
			   const struct mailgroup_object *object)
{
	struct mailgroup_place place;

	if (!mailgroup_place_next(a->txn, &object->id, 0, &place)) {
		PROBE("objects: one is forgotten");
		object_row_delete(a, object);
	} else if (row_want(a->txn,
			    !mailgroup_body_is_live(a->txn, &place.hash))) {
		struct mailgroup_place with_head;

		if (mailgroup_place_find(a->txn, &place.hash, &with_head))
			head_rows_delete(a, with_head.head);
		place_rows_delete(a, &place);
	}
}

/* Model steps O5 and O6. */
enum err mailgroup_apply_object_forget(struct mailgroup_apply *a,
				       struct mailgroup_object_forget *command)
{
	struct mailgroup_object_forget_result result = { 0 };
	struct mailgroup_object object;

	result.more = find_due(a, command->grace_ms, &object);
	if (result.more &&
	    mailgroup_has_unfinished_move(a->txn, command->first_move) &&
	    !MUTANT("forget_during_move")) {
		PROBE("objects: FORGET waits for a move");
		result.waits_for_move = true;
		result.more = false;
	}
	for (unsigned i = 0; result.more && i < MAILGROUP_ROWS_MAX; i++) {
		forget_one_row(a, &object);
		result.more = find_due(a, command->grace_ms, &object);
	}
	result.forgets = mailgroup_object_totals(a->txn).forgets;
	mailgroup_object_forget_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

/* objects_recall_brought does the work, as for every command with bodies. */
enum err mailgroup_apply_object_recall(struct mailgroup_apply *a unused_arg,
				       struct mailgroup_object_recall *command
					       unused_arg)
{
	return ERR_NONE;
}
