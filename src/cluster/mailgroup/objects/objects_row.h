/*
 * The rows about objects, for the mail group's own files.
 *
 *   OBJECT       id          -> mailgroup_object
 *   OBJECT_DEAD  time, id       the objects without a live body
 *   PLACE        hash        -> id, offset, length, number of its head
 *   PACKED       id, offset  -> hash, length: one row for each of PLACE
 *   HEAD         number, row -> a piece of a head
 *   TIME         "objects"   -> mailgroup_object_totals
 *   TIME         "heads"     -> the last number of a head
 */
#ifndef CLUSTER_MAILGROUP_OBJECTS_ROW_H
#define CLUSTER_MAILGROUP_OBJECTS_ROW_H

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"

struct findings;

/* Adds or changes an object, with the totals and the list of dead ones. */
void object_row_put(struct mailgroup_apply *a,
		    const struct mailgroup_object *object);

/* It must have no places left. */
void object_row_delete(struct mailgroup_apply *a,
		       const struct mailgroup_object *object);

/* The object that has been dead longest. False: none is dead. */
bool object_row_oldest_dead(struct store_txn *txn,
			    struct mailgroup_object *object_r);

/* Whether OBJECT_DEAD has its row. */
bool object_row_is_listed_dead(struct store_txn *txn,
			       const struct mailgroup_object *object);

/* Adds `count` to the forget counter, if the group has ever had an object. */
void object_row_count_forgets(struct mailgroup_apply *a, uint64_t count);

/* Both rows of a place. They leave its object's counts alone. */
void place_rows_put(struct mailgroup_apply *a,
		    const struct mailgroup_place *place);
void place_rows_delete(struct mailgroup_apply *a,
		       const struct mailgroup_place *place);

/* ---- objects_head.c ---- */

/* Returns its number. That of an empty head is 0, which has no rows. */
uint64_t head_rows_add(struct mailgroup_apply *a, struct slice head);
void head_rows_delete(struct mailgroup_apply *a, uint64_t number);

/* Part of objects_verify. */
void heads_verify(struct findings *findings);

/* ---- objects_apply.c: hooks for the other commands ---- */

/*
 * Call the first before a reference is added, and the second after one is
 * deleted.
 */
void objects_before_ref_add(struct mailgroup_apply *a,
			    const struct sha256 *hash);
void objects_after_ref_delete(struct mailgroup_apply *a,
			      const struct sha256 *hash);

/* After each command: deletes the heads of the bodies that it left dead. */
void objects_drop_dead_heads(struct mailgroup_apply *a);

/* After a command that was not refused: its bodies are no longer placed. */
void objects_recall_brought(struct mailgroup_apply *a);

/*
 * Before MOVE_ROWS adds a reference to a body that its source has placed.
 * `object` has the id, key and size.
 */
void objects_adopt_place(struct mailgroup_apply *a,
			 const struct mailgroup_object *object,
			 const struct mailgroup_place *place,
			 struct slice head);

/* ---- objects_verify.c ---- */

/* Part of mailgroup_verify. */
void objects_verify(struct findings *findings);

#endif
