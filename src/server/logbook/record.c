/*
 * Records of the history (record.h).
 */
#include "server/logbook/record.h"

#include "base/digest.h"
#include "base/panic.h"
#include "base/text/idn.h"
#include "base/time_units.h"
#include "cluster/directory/accounts/user_lookup.h"

static uint32_t hash(enum logbook_key_kind kind, struct slice text)
{
	return (uint32_t)xxh3(text) ^ (uint32_t)kind * 0x9e3779b1U;
}

uint32_t logbook_key(enum logbook_key_kind kind, struct slice text)
{
	struct buf folded = { 0 };
	uint32_t key;

	if (kind == KEY_OF_NAME)
		user_name_add_key(text, SLICE_NONE, &folded);
	else if (kind == KEY_OF_DOMAIN)
		idn_add_key(text, &folded);
	else if (kind == KEY_OF_MESSAGE_ID)
		text = logbook_message_id(text);
	key = hash(kind, folded.len > 0 ? buf_slice(&folded) : text);
	buf_fini(&folded);
	return key;
}

uint32_t logbook_key_of_id(uint64_t id)
{
	uint8_t bytes[sizeof(id)];

	for (size_t i = 0; i < sizeof(id); i++)
		bytes[i] = (uint8_t)(id >> 8 * i);
	return hash(KEY_OF_ID, slice_of(bytes, sizeof(bytes)));
}

uint32_t logbook_key_of_any(enum logbook_role role)
{
	uint8_t byte = (uint8_t)role;

	return hash(KEY_OF_ANY, slice_of(&byte, 1));
}

static bool has_key(struct slice keys, uint32_t key)
{
	for (const uint8_t *at = keys.data; keys.len >= sizeof(key);
	     at += sizeof(key), keys.len -= sizeof(key))
		if (at[0] == (uint8_t)key && at[1] == (uint8_t)(key >> 8) &&
		    at[2] == (uint8_t)(key >> 16) && at[3] == key >> 24)
			return true;
	return false;
}

static void add_key(struct buf *keys, uint32_t key)
{
	if (!has_key(buf_slice(keys), key))
		pack_u32(keys, key);
}

static void add_address_keys(struct slice address, uint8_t separator,
			     struct buf *keys)
{
	struct buf base = { 0 };

	add_key(keys, logbook_key(KEY_OF_NAME, address));
	if (!slice_has(address, separator))
		return;
	logbook_add_base_address(address, separator, &base);
	add_key(keys, logbook_key(KEY_OF_NAME, buf_slice(&base)));
	buf_fini(&base);
}

static void add_field_keys(const struct logbook_line *line, size_t i,
			   uint8_t separator, struct buf *keys)
{
	struct slice value = line->fields.at[i].value;

	switch (line->roles[i]) {
	case FIELD_IS_ACCOUNT:
		add_key(keys, logbook_key(KEY_OF_NAME,
					  logbook_line_account(line, i)));
		break;
	case FIELD_IS_ADDRESS:
		add_address_keys(value, separator, keys);
		break;
	case FIELD_IS_MESSAGE_ID:
		add_key(keys, logbook_key(KEY_OF_MESSAGE_ID, value));
		break;
	case FIELD_IS_FOLDER:
		add_key(keys, logbook_key(KEY_OF_FOLDER, value));
		if (line->subject == SUBJECT_ACCOUNT &&
		    line->subject_field == i)
			add_key(keys, logbook_key(KEY_OF_NAME, line->name));
		break;
	case FIELD_IS_TEXT:
	case FIELD_IS_FIXED:
	case FIELD_IS_DOMAIN:
		break;
	}
}

static void encode(const struct logbook_record *record, struct buf *out)
{
	struct buf body = { 0 };

	pack_var(&body, record->time_ms);
	pack_var(&body, record->span_ms);
	pack_u8(&body, record->flags);
	pack_var(&body, record->subject_id);
	pack_bytes(&body, record->ids);
	pack_bytes(&body, record->keys);
	buf_add_slice(&body, record->text);
	MUST(body.len <= LOGBOOK_RECORD_MAX);
	pack_bytes(out, buf_slice(&body));
	buf_fini(&body);
}

void logbook_record_add(const struct logbook_record *record,
			const struct logbook_line *line, uint8_t separator,
			struct buf *out)
{
	struct logbook_record keyed = *record;
	struct slice domain = logbook_line_domain(line);
	struct unpack ids = unpack_of(record->ids);
	struct buf keys = { 0 };

	add_key(&keys, logbook_key(KEY_OF_EVENT, line->event));
	if (domain.len > 0)
		add_key(&keys, logbook_key(KEY_OF_DOMAIN, domain));
	if (record->subject_id)
		add_key(&keys, logbook_key_of_id(record->subject_id));
	while (ids.rest.len > 0 && unpack_ok(&ids)) {
		uint64_t id = unpack_var(&ids, UINT64_MAX);

		if (id)
			add_key(&keys, logbook_key_of_id(id));
	}
	for (size_t i = 0; i < line->fields.count; i++) {
		add_field_keys(line, i, separator, &keys);
		if (!logbook_record_varies(record, line, i))
			continue;
		add_key(&keys, logbook_key_of_any(line->roles[i]));
		if (i == line->subject_field)
			add_key(&keys, logbook_key_of_any(FIELD_IS_ACCOUNT));
	}
	keyed.keys = buf_slice(&keys);
	encode(&keyed, out);
	buf_fini(&keys);
}

void logbook_record_add_gap(uint64_t since_ms, uint64_t until_ms,
			    const char *reason, struct buf *out)
{
	struct logbook_record record = {
		.time_ms = until_ms,
		.span_ms = until_ms > since_ms ? until_ms - since_ms : 0,
		.flags = RECORD_IS_GAP,
	};
	struct log_event event;

	log_event_begin(&event, "history_gap");
	log_event_str(&event, "reason", reason);
	log_event_number(&event, "duration_ms", record.span_ms);
	record.text = slice_of(event.text, event.len);
	encode(&record, out);
}

void logbook_record_add_erased(struct buf *out)
{
	pack_var(out, 0);
}

bool logbook_record_next(struct slice *records, struct logbook_record *record_r)
{
	struct unpack outer = unpack_of(*records);
	struct unpack in = unpack_of(unpack_bytes(&outer, LOGBOOK_RECORD_MAX));

	*record_r = (struct logbook_record){ 0 };
	if (in.rest.len > 0) {
		record_r->time_ms = unpack_var(&in, INT64_MAX);
		record_r->span_ms = unpack_var(&in, record_r->time_ms);
		record_r->flags = unpack_u8(&in);
		record_r->subject_id = unpack_var(&in, UINT64_MAX);
		record_r->ids = unpack_bytes(&in, LOGBOOK_RECORD_MAX);
		record_r->keys = unpack_bytes(&in, LOGBOOK_RECORD_MAX);
		record_r->text = in.rest;
	}
	if (!unpack_ok(&outer) || !unpack_ok(&in))
		return false;
	*records = outer.rest;
	return true;
}

void logbook_record_ids(const struct logbook_record *record,
			const struct logbook_line *line, uint64_t *ids_r)
{
	struct unpack in = unpack_of(record->ids);

	for (size_t i = 0; i < line->fields.count; i++)
		ids_r[i] = line->roles[i] == FIELD_IS_ACCOUNT
				   ? unpack_var(&in, UINT64_MAX)
				   : 0;
}

bool logbook_record_varies(const struct logbook_record *record,
			   const struct logbook_line *line, size_t i)
{
	if (!(record->flags & RECORD_HAS_MORE))
		return false;
	if (line->subject != SUBJECT_NONE && i == line->subject_field)
		return record->subject_id == 0;
	return line->roles[i] == FIELD_IS_ADDRESS ||
	       line->roles[i] == FIELD_IS_FOLDER ||
	       line->roles[i] == FIELD_IS_MESSAGE_ID;
}

uint64_t logbook_record_end_ms(const struct logbook_record *record)
{
	return record->flags & RECORD_HAS_MORE
		       ? (record->time_ms / HOUR_MS + 1) * HOUR_MS - 1
		       : record->time_ms;
}

unsigned logbook_query_needs(const struct logbook_query *query)
{
	unsigned needed = 0;

	for (size_t i = 0; i < query->count; i++)
		needed |= query->keys[i].condition;
	return needed;
}

bool logbook_query_matches(const struct logbook_query *query,
			   const struct logbook_record *record)
{
	unsigned met = 0;

	if (record->text.len == 0 ||
	    logbook_record_end_ms(record) < query->since_ms ||
	    record->time_ms - record->span_ms > query->until_ms)
		return false;
	for (size_t i = 0; i < query->count; i++)
		if (has_key(record->keys, query->keys[i].key))
			met |= query->keys[i].condition;
	return met == logbook_query_needs(query) ||
	       (record->flags & RECORD_IS_GAP);
}
