/*
 * ETags and sync tokens (op_tags.h). A token is "data:,INCARNATION-MODSEQ",
 * followed by "-MESSAGE-DELETED" if it ends a truncated report.
 */
#include "server/protocols/dav/op_tags.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "server/protocols/dav/sandbox/calendar_job.h"

#define TOKEN_SCHEME "data:,"

_Static_assert(DAV_ETAGS_MAX <= RESOURCE_TAGS_MAX, "a command takes all ETags");

struct slice dav_etag_of(struct arena *arena, const struct sha256 *hash)
{
	struct buf text = { 0 };

	hex_encode(slice_of(hash->octets, RESOURCE_TAG_SIZE), &text);
	return arena_take(arena, &text);
}

static struct resource_tags tags_of(struct arena *arena,
				    const struct dav_etags *from)
{
	struct resource_tags tags = { .given = from->any || from->count > 0,
				      .any = from->any };
	struct buf bytes = { 0 };
	struct sha256 hash = { 0 };

	for (size_t i = 0; i < from->count; i++) {
		size_t at = bytes.len;

		if (from->etags[i].len != (size_t)2 * RESOURCE_TAG_SIZE ||
		    hex_decode(from->etags[i], &bytes))
			continue;
		/* ETags are compared byte by byte: the case matters. */
		memcpy(hash.octets, bytes.data + at, RESOURCE_TAG_SIZE);
		if (!slice_eq(dav_etag_of(arena, &hash), from->etags[i]))
			bytes.len = at;
	}
	tags.tags = arena_take(arena, &bytes);
	return tags;
}

struct resource_condition dav_condition_of(struct arena *arena,
					   const struct dav_condition *from)
{
	return (struct resource_condition){ tags_of(arena, &from->match),
					    tags_of(arena, &from->none_match) };
}

struct slice sync_token_write(struct arena *arena, struct sync_token token)
{
	const char *text =
		arena_printf(arena, TOKEN_SCHEME "%" PRIu64 "-%" PRIu64,
			     token.incarnation, token.at.modseq);

	if (token.at.message != RESOURCE_ALL)
		text = arena_printf(arena, "%s-%" PRIu32 "-%" PRIu64, text,
				    token.at.message, token.deleted_after);
	return slice_str(text);
}

static bool take_number(struct slice *text, uint64_t max, uint64_t *number_r)
{
	return slice_to_u64(slice_cut(text, '-'), max, number_r);
}

bool sync_token_read(struct slice text, struct sync_token *token_r)
{
	uint64_t message;

	*token_r = (struct sync_token){ .at.message = RESOURCE_ALL };
	if (!slice_cut_prefix(&text, SLICE_LIT(TOKEN_SCHEME)))
		return false;
	if (!take_number(&text, UINT64_MAX, &token_r->incarnation) ||
	    !take_number(&text, INT64_MAX, &token_r->at.modseq))
		return false;
	if (text.len == 0)
		return true;
	if (!take_number(&text, RESOURCE_ALL - 1, &message))
		return false;
	token_r->at.message = (uint32_t)message;
	return slice_to_u64(text, INT64_MAX, &token_r->deleted_after);
}

struct resource_condition dav_condition_same(const struct sha256 *hash)
{
	return (struct resource_condition){
		.match = { .given = true,
			   .tags = slice_of(hash->octets, RESOURCE_TAG_SIZE) }
	};
}

struct slice dav_schedule_tag_of(struct arena *arena, uint64_t tag)
{
	return tag ? slice_str(arena_printf(arena, "%" PRIu64, tag))
		   : SLICE_NONE;
}

bool dav_schedule_tag_holds(struct slice field, uint64_t tag)
{
	uint64_t wanted;

	return !field.data ||
	       (tag != 0 && slice_to_u64(field, UINT64_MAX, &wanted) &&
		wanted == tag);
}

void dav_record_summary(const struct calendar_summary *summary,
			struct resource_record *record)
{
	record->uid = summary->uid;
	record->kind = (uint8_t)summary->kind;
	record->exact = summary->span.exact;
	record->start_s = summary->span.range.start;
	record->end_s = summary->span.range.end;
}
