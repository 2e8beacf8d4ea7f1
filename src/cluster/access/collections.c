/*
 * The delegates of a user are the ACL of the calendar home set, and a link is
 * an annotation of its calendar.
 */
#include "cluster/access/collections.h"

#include "base/pack.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/calendar_link.h"

#define RIGHTS_OF_READER (RIGHT_LOOKUP | RIGHT_READ | RIGHT_SEEN)
#define RIGHTS_OF_DELEGATE                               \
	(RIGHTS_OF_READER | RIGHT_WRITE | RIGHT_INSERT | \
	 RIGHT_DELETE_MESSAGE | RIGHT_EXPUNGE)

static struct permit permit_by_acl(struct store_txn *txn,
				   const struct actor *actor,
				   const struct directory_mailbox *mailbox)
{
	return permit_without_powers(permit_for_mailbox(txn, actor, mailbox));
}

struct permit permit_as_delegate(struct store_txn *txn,
				 const struct actor *actor,
				 const struct directory_mailbox *home)
{
	struct permit permit = permit_by_acl(txn, actor, home);

	permit.acl_rights &= RIGHTS_OF_DELEGATE;
	return permit;
}

/* The two ACLs are judged as one, so a denial in the calendar still holds. */
static uint32_t rights_as_delegate(struct store_txn *txn,
				   const struct actor *actor,
				   const struct directory_mailbox *calendar)
{
	struct slice name = slice_first(calendar->name,
					slice_find(calendar->name, '/') + 1);
	struct directory_mailbox both = *calendar;
	struct directory_mailbox home;
	struct buf acl = { 0 };
	uint32_t rights;

	if (!directory_mailbox_find(txn, name, &home) ||
	    !directory_is_live(&home) ||
	    !(permit_as_delegate(txn, actor, &home).acl_rights & RIGHT_READ))
		return 0;
	buf_add_slice(&acl, calendar->acl);
	buf_add_slice(&acl, home.acl);
	both.acl = buf_slice(&acl);
	rights = permit_as_delegate(txn, actor, &both).acl_rights;
	buf_fini(&acl);
	return rights;
}

struct permit permit_for_collection(struct store_txn *txn,
				    const struct actor *actor,
				    const struct directory_mailbox *mailbox)
{
	struct permit permit = permit_by_acl(txn, actor, mailbox);

	if (permit.kind != ACTOR_USER || permit.is_own)
		return permit;
	if (slice_has_suffix(mailbox->name, SLICE_LIT("/")))
		permit.acl_rights = 0;
	else if (names_collection_of(mailbox->name) == NAMES_CALENDAR)
		permit.acl_rights |= rights_as_delegate(txn, actor, mailbox);
	return permit;
}

/* An undeleted calendar has its old annotations, but a new id. */
static struct slice stored_hash(struct store_txn *txn, uint64_t calendar)
{
	struct slice value;
	struct unpack in;

	if (!annotation_find(txn, calendar, ANNOTATION_SHARED,
			     SLICE_LIT(CALENDAR_LINK), &value))
		return SLICE_NONE;
	in = unpack_of(value);
	return unpack_u64(&in) == calendar ? in.rest : SLICE_NONE;
}

struct permit permit_by_link(struct store_txn *txn, uint64_t calendar,
			     const struct sha256 *hash)
{
	if (!secret_eq(stored_hash(txn, calendar), sha256_slice(hash)))
		return (struct permit){ 0 };
	return (struct permit){ .kind = ACTOR_STRANGER,
				.acl_rights = RIGHTS_OF_READER };
}

bool calendar_has_link(struct store_txn *txn, uint64_t calendar)
{
	return stored_hash(txn, calendar).len > 0;
}

bool calendar_hides_busy_time(const struct access *access,
			      const struct directory_mailbox *calendar)
{
	struct slice acl = calendar->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (entry.negative && (entry.rights & RIGHT_LOOKUP) &&
		    access_applies(access_match(access, calendar, &entry)))
			return !(access_rights(access, calendar) &
				 RIGHT_LOOKUP);
	return false;
}
