/*
 * An entry is one line (itip_record.h), with "-" as the key of the master:
 *
 *	X-MURDER-RECORD:FACT[/GROUP] KEY SEQUENCE STAMP SENDER
 */
#include "vobject/itip/itip_record.h"

#include <inttypes.h>

#include "vobject/itip/itip_object.h"

#define PROPERTY "X-MURDER-RECORD"
#define SENDER_MAX 254 /* bytes, RFC 5321 4.5.3.1.3 */
#define SECONDS_MAX ((uint64_t)1 << 48)

struct itip_entry *itip_record_find(const struct itip_record *record,
				    enum itip_fact fact, int64_t key)
{
	ITIP_EACH_ENTRY (record, entry) {
		if (entry->fact == fact && entry->key == key)
			return entry;
	}
	return NULL;
}

void itip_record_forget(struct itip_record *record, struct itip_entry *entry)
{
	for (struct itip_entry **at = &record->entries; *at != NULL;
	     at = &(*at)->next) {
		if (*at == entry) {
			*at = entry->next;
			record->count--;
			return;
		}
	}
}

/* Cancellations for a group go first, and those of the whole meeting last. */
static struct itip_entry *least_needed(const struct itip_record *record)
{
	struct itip_entry *least = record->entries;

	ITIP_EACH_ENTRY (record, entry) {
		if (entry->group != 0 && entry->fact != ITIP_REQUESTED)
			return entry;
		if (least->key == ITIP_MASTER ||
		    (entry->key != ITIP_MASTER && entry->key < least->key))
			least = entry;
	}
	return least;
}

bool itip_record_note(struct itip_record *record, struct itip_entry entry)
{
	struct itip_entry **at = &record->entries;

	for (; *at != NULL; at = &(*at)->next) {
		if ((*at)->fact != entry.fact || (*at)->key != entry.key ||
		    !slice_eq((*at)->sender, entry.sender) ||
		    (entry.fact != ITIP_REQUESTED &&
		     (*at)->group != entry.group))
			continue;
		if (!itip_is_older((*at)->version, entry.version))
			return false;
		(*at)->version = entry.version;
		(*at)->group = entry.group;
		return true;
	}
	entry.next = NULL;
	*at = ARENA_NEW(record->arena, struct itip_entry);
	**at = entry;
	if (++record->count > ITIP_RECORD_MAX) {
		itip_record_forget(record, least_needed(record));
		record->has_forgotten = true;
	}
	return true;
}

/* ---- reading ---- */

static bool parse_seconds(struct slice text, int64_t *seconds_r)
{
	bool is_negative = slice_has_prefix(text, SLICE_LIT("-"));
	uint64_t number;

	if (!slice_to_u64(slice_from(text, is_negative), SECONDS_MAX, &number))
		return false;
	*seconds_r = is_negative ? -(int64_t)number : (int64_t)number;
	return true;
}

static void read_entry(struct itip_record *record, struct slice value)
{
	struct itip_entry entry = { .key = ITIP_MASTER };
	struct slice group = slice_cut(&value, ' ');
	struct slice fact = slice_cut(&group, '/');
	struct slice key = slice_cut(&value, ' ');
	struct slice sequence = slice_cut(&value, ' ');
	struct slice stamp = slice_cut(&value, ' ');

	if (fact.len != 1 || slice_find(SLICE_LIT("RCFDS"), fact.data[0]) > 4 ||
	    (group.len > 0 && !slice_to_u64(group, UINT64_MAX, &entry.group)) ||
	    !(VNAME_IS(key, "-") || parse_seconds(key, &entry.key)) ||
	    !slice_to_u64(sequence, INT64_MAX, &entry.version.sequence) ||
	    !parse_seconds(stamp, &entry.version.stamp_s) ||
	    value.len > SENDER_MAX)
		return;
	entry.fact = (enum itip_fact)fact.data[0];
	entry.sender = value;
	(void)itip_record_note(record, entry);
}

void itip_record_read(struct itip_record *record, const struct vcomp *root)
{
	unsigned count = 0;

	for (const struct vprop *p = root ? root->props : NULL; p; p = p->next)
		if (VNAME_IS(p->name, PROPERTY) && count++ < ITIP_RECORD_MAX)
			read_entry(record, slice_trim(p->value));
}

void itip_record_read_held(struct itip_record *record, struct slice text)
{
	for (unsigned i = 0; i < ITIP_RECORD_MAX && text.len > 0; i++) {
		struct slice line = slice_trim(slice_cut(&text, '\n'));

		if (VNAME_IS(slice_cut(&line, ':'), PROPERTY))
			read_entry(record, line);
	}
}

/* ---- writing ---- */

static struct slice line_of(const struct itip_entry *entry, struct arena *arena)
{
	const char *key = entry->key == ITIP_MASTER
				  ? "-"
				  : arena_printf(arena, "%" PRId64, entry->key);
	const char *group = entry->group == 0 ? ""
					      : arena_printf(arena, "/%" PRIu64,
							     entry->group);

	return slice_trim(slice_str(arena_printf(
		arena, PROPERTY ":%c%s %s %" PRIu64 " %" PRId64 " %.*s",
		entry->fact, group, key, entry->version.sequence,
		entry->version.stamp_s, SLICE_FMT(entry->sender))));
}

bool itip_record_write(const struct itip_record *record, struct vcomp *root)
{
	uint64_t before = itip_digest(root, PROPERTY, false);
	struct vprop **end = &root->props;

	itip_remove(root, PROPERTY);
	while (*end != NULL)
		end = &(*end)->next;
	ITIP_EACH_ENTRY (record, entry) {
		struct vprop *prop = ARENA_NEW(record->arena, struct vprop);

		if (!vprop_parse(line_of(entry, record->arena), prop))
			continue;
		*end = prop;
		end = &prop->next;
	}
	return itip_digest(root, PROPERTY, false) != before;
}

struct slice itip_record_held(const struct itip_record *record,
			      struct arena *arena)
{
	struct buf out = { 0 };

	ITIP_EACH_ENTRY (record, entry) {
		buf_add_slice(&out, line_of(entry, record->arena));
		buf_add_octet(&out, '\n');
	}
	return arena_take(arena, &out);
}
