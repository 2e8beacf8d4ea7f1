/*
 * The reports of settings (config_report.h).
 *
 *   digests  version, listeners, then {id, digest} in the order of the ids
 *   values   version, then {id, bytes}
 *
 * An id is a hash of the setting's name, so releases with different settings
 * compare those that both have.
 */
#include "server/core/settings/config_report.h"

#include <stdlib.h>
#include <string.h>

#include "base/digest.h"
#include "base/text/letter_case.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "server/core/settings/config_json.h"

#define REPORT_VERSION 1
#define DIGESTS_HEAD 2 /* bytes */
#define ENTRY_SIZE 12
#define EXEMPT_DIGEST 1
#define PRESENT_DIGEST UINT64_MAX

_Static_assert(DIGESTS_HEAD + ENTRY_SIZE * SETTINGS_ROWS_MAX <=
		       DIRECTORY_SETTING_VALUE_MAX,
	       "the digests fit into one setting of the directory");

enum {
	LISTENS_WEB = 1 << 0,
	LISTENS_LMTP = 1 << 1,
	LISTENS_CHOSEN_LMTP = 1 << 2, /* not at the default address */
	LISTENS_LOOKUPS = 1 << 3,
};

static uint32_t id_of(const struct config_row *row)
{
	return (uint32_t)xxh3(slice_str(row->key));
}

/* ---- files ---- */

static const char *const file_keys[CONFIG_FILES] = {
	[CONFIG_SIEVE_BEFORE] = "sieve.before",
	[CONFIG_SIEVE_AFTER] = "sieve.after",
	[CONFIG_SIEVE_GLOBAL] = "sieve.global_directory",
	[CONFIG_SIEVE_DEFAULT] = "sieve.default_script",
	[CONFIG_PASSWD_FILE] = "passwd_file.path",
	[CONFIG_WARNING_FILE] = "quota.warning_file",
	[CONFIG_KERBEROS_MAP] = "kerberos.map_file",
	[CONFIG_BACKUP_KEY] = "backup.key_file",
};

const struct config_row *config_file_row(enum config_file file)
{
	return config_row_find(file_keys[file]);
}

static uint64_t folded_digest(struct slice text)
{
	struct buf folded = { 0 };
	uint64_t digest;

	letter_case_fold(text, &folded);
	digest = xxh3(buf_slice(&folded));
	buf_fini(&folded);
	return digest;
}

/* Every member can read a report, so this must reveal nothing of the key. */
static uint64_t key_digest(struct slice text)
{
	struct sha256 mac;

	hmac_sha256(slice_trim(text), SLICE_LIT("backup.key_file"), &mac);
	return xxh3(sha256_slice(&mac));
}

uint64_t config_file_digest(enum config_file file, struct slice text)
{
	uint64_t sum = 1;

	if (file == CONFIG_BACKUP_KEY)
		return key_digest(text);
	if (file != CONFIG_PASSWD_FILE)
		return xxh3(text);
	while (text.len > 0) {
		struct slice line = slice_cut(&text, '\n');
		struct slice name;

		(void)slice_cut_end(&line, '\r');
		name = slice_trim(slice_cut(&line, ':'));
		if (name.len > 0 && name.data[0] != '#')
			sum += folded_digest(name);
	}
	return sum;
}

/* ---- digests ---- */

bool config_is_exempt(const struct settings *settings,
		      const struct config_row *row)
{
	const struct settings_texts *names = &settings->may_differ;

	for (unsigned i = 0; i < names->count; i++)
		if (config_row_is_named(row, slice_str(names->at[i])))
			return true;
	return false;
}

static uint64_t item_digest(const struct config_row *row, json_t *item)
{
	char *text;
	uint64_t digest;

	(void)json_object_del(item, "secret_file"); /* of an endpoint */
	(void)json_object_del(item, "url");
	text = json_dumps(item, JSON_ENCODE_ANY | JSON_COMPACT);
	digest = row->scope & CONFIG_ANY_CASE ? folded_digest(slice_str(text))
					      : xxh3(slice_str(text));
	mem_free(text);
	return digest;
}

/* A sum ignores the order. */
static uint64_t set_digest(const struct config_row *row, json_t *items)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < json_array_size(items); i++) {
		json_t *item = json_array_get(items, i);
		size_t first = 0;

		while (!json_equal(json_array_get(items, first), item))
			first++;
		if (first == i)
			sum += item_digest(row, item);
	}
	return sum;
}

static json_t *without_host(const char *url)
{
	const char *host = strstr(url, "://");

	host = host ? host + 3 : url;
	return json_string(host + strcspn(host, "/?"));
}

/* Takes a URL or a list of them, and returns what replaces it. */
static json_t *remove_hosts(json_t *urls)
{
	if (json_is_string(urls)) {
		json_t *path = without_host(json_string_value(urls));

		json_decref(urls);
		return path;
	}
	for (size_t i = 0; i < json_array_size(urls); i++)
		json_array_set_new(urls, i,
				   without_host(json_string_value(
					   json_array_get(urls, i))));
	return urls;
}

static bool is_present(const json_t *value)
{
	return json_is_array(value) ? json_array_size(value) > 0
				    : !json_is_null(value);
}

unsigned config_scope_of(const struct settings *settings,
			 const struct config_row *row)
{
	if ((row->scope & CONFIG_ADDRESS) && !settings->local_addresses)
		return row->scope &
		       ~(unsigned)(CONFIG_ANY_HOST | CONFIG_AS_PRESENCE);
	return row->scope;
}

uint64_t config_digest(const struct settings *settings,
		       const struct config_files *files,
		       const struct config_row *row)
{
	const char *database = settings->sources.sql.database;
	unsigned scope = config_scope_of(settings, row);
	uint64_t digest;
	json_t *value;

	if (config_is_exempt(settings, row))
		return EXEMPT_DIGEST;
	for (size_t i = 0; (row->scope & CONFIG_AS_CONTENT) && i < CONFIG_FILES;
	     i++)
		if (strcmp(file_keys[i], row->key) == 0)
			return files->digests[i];
	/* The path of an SQLite file is its address. */
	if (config_member(settings, row) == &settings->sources.sql.database &&
	    settings->local_addresses && database && database[0] == '/')
		return PRESENT_DIGEST;
	value = config_json(settings, row);
	if (scope & CONFIG_ANY_HOST)
		value = remove_hosts(value);
	if (scope & CONFIG_AS_PRESENCE)
		digest = is_present(value) ? PRESENT_DIGEST : 0;
	else if (row->scope & CONFIG_AS_SET)
		digest = set_digest(row, value);
	else
		digest = item_digest(row, value);
	json_decref(value);
	return digest;
}

bool config_digest_is_unset(uint64_t digest)
{
	return digest == 0 || digest == xxh3(SLICE_LIT("null"));
}

/* ---- who uses a setting ---- */

uint8_t config_listeners(const struct settings *s)
{
	uint8_t listeners = 0;

	if (s->dav.count + s->davs.count + s->jmap.count + s->jmaps.count > 0)
		listeners |= LISTENS_WEB;
	if (s->lmtp.count > 0)
		listeners |= LISTENS_LMTP;
	if (s->lmtp.count > 0 &&
	    config_is_chosen(s, config_row_find("listen.lmtp")))
		listeners |= LISTENS_CHOSEN_LMTP;
	if (s->socketmap.count + s->policy.count > 0)
		listeners |= LISTENS_LOOKUPS;
	return listeners;
}

/* A backend with a minimal file has the default listeners, and no MTA. */
unsigned config_uses(uint8_t roles, uint8_t listeners)
{
	bool is_frontend = roles & DIRECTORY_ROLE_FRONTEND;
	bool is_backend = roles & DIRECTORY_ROLE_BACKEND;
	unsigned uses = 0;

	if (roles & DIRECTORY_ROLE_WITNESS)
		return 0;
	if (roles & DIRECTORY_ROLE_MASTER)
		uses |= CONFIG_FOR_MASTERS;
	if (!is_frontend && !is_backend)
		return uses;
	if (is_frontend)
		uses |= CONFIG_FOR_LOGINS;
	if (is_frontend && (listeners & LISTENS_WEB))
		uses |= CONFIG_FOR_WEB;
	if (is_backend)
		uses |= CONFIG_FOR_STORAGE;
	if (listeners & (is_frontend ? LISTENS_LMTP : LISTENS_CHOSEN_LMTP))
		uses |= CONFIG_FOR_LMTP;
	if (listeners & LISTENS_LOOKUPS)
		uses |= CONFIG_FOR_LOOKUPS;
	return uses;
}

/* ---- writing ---- */

void config_report_name(enum config_part part, uint32_t node, struct buf *out)
{
	buf_printf(out, CONFIG_REPORT_PREFIX "%s.%u",
		   part == CONFIG_VALUES ? "values" : "digests",
		   (unsigned)node);
}

struct entry {
	uint32_t id;
	uint64_t digest;
};

static int order_entries(const void *a, const void *b)
{
	uint32_t left = ((const struct entry *)a)->id;
	uint32_t right = ((const struct entry *)b)->id;

	return (left > right) - (left < right);
}

void config_report_digests(const struct settings *settings,
			   const struct config_files *files, struct buf *out)
{
	struct entry entries[SETTINGS_ROWS_MAX];
	struct settings with_hosts = *settings;
	size_t count = 0;

	with_hosts.local_addresses = false;
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		MUST(count + 2 <= ARRAY_LEN(entries));
		if (!(row->scope & CONFIG_LOCAL))
			entries[count++] = (struct entry){
				id_of(row), config_digest(settings, files, row)
			};
		if (row->scope & CONFIG_ADDRESS)
			entries[count++] =
				(struct entry){ ~id_of(row),
						config_digest(&with_hosts,
							      files, row) };
	}
	qsort(entries, count, sizeof(*entries), order_entries);
	pack_u8(out, REPORT_VERSION);
	pack_u8(out, config_listeners(settings));
	for (size_t i = 0; i < count; i++) {
		pack_u32(out, entries[i].id);
		pack_u64(out, entries[i].digest);
	}
}

static void add_values(const struct settings *settings, unsigned scope,
		       struct buf *out)
{
	struct buf value = { 0 };

	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		const void *member = config_member(settings, row);
		const struct settings_texts *texts = member;

		if (!(row->scope & scope))
			continue;
		buf_clear(&value);
		if (row->type == CONFIG_TEXTS)
			for (unsigned k = 0; k < texts->count; k++)
				pack_bytes(&value, slice_str(texts->at[k]));
		else if (row->type == CONFIG_TEXT)
			buf_add_str(&value, *(char *const *)member);
		else
			pack_var(&value, config_number(settings, row));
		pack_u32(out, id_of(row));
		pack_bytes(out, buf_slice(&value));
	}
	buf_fini(&value);
}

bool config_report_values(const struct settings *settings, struct buf *out)
{
	size_t start = out->len;
	size_t without_expiry;

	pack_u8(out, REPORT_VERSION);
	add_values(settings, CONFIG_MORE_IS_SAFER | CONFIG_LESS_IS_SAFER, out);
	without_expiry = out->len;
	add_values(settings, CONFIG_EXPIRES, out);
	if (out->len - start <= DIRECTORY_SETTING_VALUE_MAX)
		return true;
	out->len = without_expiry;
	return false;
}

/* ---- reading ---- */

bool config_report_listeners(struct slice digests, uint8_t *listeners_r)
{
	struct unpack in = unpack_of(digests);
	uint8_t version = unpack_u8(&in);

	*listeners_r = unpack_u8(&in);
	return unpack_ok(&in) && version == REPORT_VERSION;
}

static bool find_digest(struct slice digests, uint32_t wanted,
			uint64_t *digest_r)
{
	size_t low = 0;
	size_t high = digests.len < DIGESTS_HEAD
			      ? 0
			      : (digests.len - DIGESTS_HEAD) / ENTRY_SIZE;

	while (low < high) {
		size_t middle = (low + high) / 2;
		struct unpack in = unpack_of(slice_from(
			digests, DIGESTS_HEAD + middle * ENTRY_SIZE));
		uint32_t id = unpack_u32(&in);

		*digest_r = unpack_u64(&in);
		if (id == wanted)
			return true;
		if (id < wanted)
			low = middle + 1;
		else
			high = middle;
	}
	return false;
}

bool config_report_digest(struct slice digests, const struct config_row *row,
			  uint64_t *digest_r)
{
	return find_digest(digests, id_of(row), digest_r);
}

bool config_report_address(struct slice digests, const struct config_row *row,
			   uint64_t *digest_r)
{
	return find_digest(digests, ~id_of(row), digest_r);
}

static bool find_value(struct slice values, const struct config_row *row,
		       struct slice *value_r)
{
	struct unpack in = unpack_of(values);
	uint32_t wanted = id_of(row);

	if (unpack_u8(&in) != REPORT_VERSION)
		return false;
	while (unpack_ok(&in)) {
		uint32_t id = unpack_u32(&in);

		*value_r = unpack_bytes(&in, DIRECTORY_SETTING_VALUE_MAX);
		if (id == wanted)
			break;
	}
	return unpack_ok(&in);
}

bool config_report_number(struct slice values, const struct config_row *row,
			  uint64_t *number_r)
{
	struct slice value;
	struct unpack in;

	if (!find_value(values, row, &value))
		return false;
	in = unpack_of(value);
	*number_r = unpack_var(&in, UINT64_MAX);
	return unpack_end(&in);
}

bool config_report_has_text(struct slice values, const struct config_row *row,
			    struct slice text, bool *has_r)
{
	struct slice value;
	struct unpack in;

	*has_r = false;
	if (!find_value(values, row, &value))
		return false;
	in = unpack_of(value);
	while (!*has_r && unpack_ok(&in) && !unpack_end(&in))
		*has_r = slice_eq(unpack_bytes(&in, value.len), text);
	return unpack_ok(&in);
}

static bool take_texts(struct slice value, struct arena *arena,
		       struct settings_texts *texts)
{
	struct unpack in = unpack_of(value);

	texts->count = 0;
	while (unpack_ok(&in) && !unpack_end(&in) &&
	       texts->count < SETTINGS_TEXTS_MAX) {
		struct slice text = unpack_bytes(&in, value.len);

		texts->at[texts->count++] =
			arena_dup(arena, text.data, text.len);
	}
	return unpack_end(&in);
}

static bool take_value(struct slice values, const struct config_row *row,
		       struct arena *arena, struct settings *settings)
{
	void *member = (char *)settings + row->offset;
	struct slice value;
	uint64_t number;

	if (!find_value(values, row, &value))
		return false;
	if (row->type == CONFIG_TEXTS)
		return take_texts(value, arena, member);
	if (row->type == CONFIG_TEXT) {
		*(char **)member = arena_dup(arena, value.data, value.len);
		return true;
	}
	if (!config_report_number(values, row, &number) ||
	    (row->type == CONFIG_OCTET && (number > INT8_MAX || number == 0 ||
					   !strchr(row->from, (int)number))))
		return false;
	config_set_number(settings, row, number);
	return true;
}

bool config_report_expiry(struct slice values, struct arena *arena,
			  struct settings *settings)
{
	for (size_t i = 0; i < config_schema_count; i++)
		if ((config_schema[i].scope & CONFIG_EXPIRES) &&
		    !take_value(values, &config_schema[i], arena, settings))
			return false;
	return true;
}
