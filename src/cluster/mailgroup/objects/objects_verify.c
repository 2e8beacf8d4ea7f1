/*
 * Checks the rows about objects against each other and against the references.
 */
#include "cluster/mailgroup/objects/objects_row.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_refs.h"
#include "raft/apply/findings.h"

#define ID_FORMAT "object %016" PRIx64 "/%02x%02x%02x%02x...: "
#define ID_ARGS(id)                                                 \
	(id).owner, (id).random[0], (id).random[1], (id).random[2], \
		(id).random[3]

struct check {
	struct findings *findings;
	struct store_txn *txn;
	struct mailgroup_object_totals sum;
	uint64_t places;
	uint64_t dead;
};

static bool has_same_place(struct store_txn *txn,
			   const struct mailgroup_place *record)
{
	struct mailgroup_place place;

	return mailgroup_place_find(txn, &record->hash, &place) &&
	       object_id_eq(&place.object, &record->object) &&
	       place.offset == record->offset && place.length == record->length;
}

static void check_object(struct check *check,
			 const struct mailgroup_object *object)
{
	struct mailgroup_place record;
	uint64_t live_bodies = 0;
	uint64_t live_bytes = 0;

	for (uint64_t at = 0;
	     mailgroup_place_next(check->txn, &object->id, at, &record);
	     at = record.offset + 1) {
		FINDINGS_WANT(check->findings,
			      has_same_place(check->txn, &record),
			      ID_FORMAT "the body at offset %" PRIu64
					" has no place, or another one",
			      ID_ARGS(object->id), record.offset);
		FINDINGS_WANT(check->findings,
			      record.offset + record.length <= object->size,
			      ID_FORMAT "the record at offset %" PRIu64
					" ends after the object",
			      ID_ARGS(object->id), record.offset);
		check->places++;
		if (mailgroup_body_is_live(check->txn, &record.hash)) {
			live_bodies++;
			live_bytes += record.length;
		}
	}
	FINDINGS_WANT(check->findings,
		      live_bodies == object->live_bodies &&
			      live_bytes == object->live_bytes,
		      ID_FORMAT "it counts %" PRIu64
				" live bytes, but has %" PRIu64,
		      ID_ARGS(object->id), object->live_bytes, live_bytes);
}

static void check_totals(struct check *check)
{
	struct store_txn *txn = check->txn;
	struct mailgroup_object_totals totals = mailgroup_object_totals(txn);

	FINDINGS_WANT(check->findings,
		      totals.objects == check->sum.objects &&
			      totals.bytes == check->sum.bytes &&
			      totals.live_bytes == check->sum.live_bytes &&
			      totals.live_bodies == check->sum.live_bodies,
		      "the totals of the objects do not match their rows");
	FINDINGS_WANT(check->findings,
		      store_count(txn, MAILGROUP_TABLE_PLACE) ==
				      check->places &&
			      store_count(txn, MAILGROUP_TABLE_PACKED) ==
				      check->places,
		      "some bodies are placed in objects that are not listed");
	FINDINGS_WANT(check->findings,
		      store_count(txn, MAILGROUP_TABLE_OBJECT_DEAD) ==
			      check->dead,
		      "the list of dead objects has live or unknown ones");
	FINDINGS_WANT(check->findings,
		      totals.objects == 0 || mailgroup_refs_status(txn).filled,
		      "the group has objects, but no complete reference index");
}

void objects_verify(struct findings *findings)
{
	struct check check = { .findings = findings, .txn = findings->txn };
	struct mailgroup_object object = { .size = 0 };

	while (mailgroup_object_next(check.txn, &object.id, &object)) {
		check_object(&check, &object);
		check.sum.objects++;
		check.sum.bytes += object.size;
		check.sum.live_bytes += object.live_bytes;
		check.sum.live_bodies += object.live_bodies;
		if (object.live_bodies == 0)
			check.dead += FINDINGS_WANT(
				findings,
				object_row_is_listed_dead(check.txn, &object),
				ID_FORMAT
				"it is not in the list of dead objects",
				ID_ARGS(object.id));
	}
	check_totals(&check);
	heads_verify(findings);
}
