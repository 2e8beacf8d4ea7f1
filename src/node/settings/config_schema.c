/*
 * Makes the table from settings.def, and handles a member by its row's type.
 */
#include "node/settings/config_schema.h"

#include <string.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/text/units.h"

/* The scopes of settings.def. */
enum {
	LOCAL = CONFIG_LOCAL,
	LOGINS = CONFIG_FOR_LOGINS,
	WEB = CONFIG_FOR_WEB,
	LMTP = CONFIG_FOR_LMTP,
	LOOKUPS = CONFIG_FOR_LOOKUPS,
	STORAGE = CONFIG_FOR_STORAGE,
	MASTERS = CONFIG_FOR_MASTERS,
	AS_SET = CONFIG_AS_SET,
	ANY_CASE = CONFIG_ANY_CASE,
	AS_PRESENCE = CONFIG_AS_PRESENCE,
	AS_CONTENT = CONFIG_AS_CONTENT,
	ANY_HOST = CONFIG_ANY_HOST,
	ADDRESS = CONFIG_ADDRESS,
	URL = CONFIG_URL,
	QUERY = CONFIG_QUERY,
	MORE_IS_SAFER = CONFIG_MORE_IS_SAFER,
	LESS_IS_SAFER = CONFIG_LESS_IS_SAFER,
	EXPIRES = CONFIG_EXPIRES,
	FILTERS = CONFIG_FILTERS,
	INFORMS = CONFIG_INFORMS,
	REPLIES = CONFIG_REPLIES,
	HOSTS = CONFIG_HOSTS,
	RELAYS = CONFIG_RELAYS,
	ORDERS = MASTERS | CONFIG_ORDERS,
	MARKS = CONFIG_MARKS,
	SPACE = STORAGE | CONFIG_FILLS,
	RECIPIENTS = LMTP | LOOKUPS | CONFIG_BOUNCES,
	NAMES = LOGINS | RECIPIENTS,
	ACCOUNTS = NAMES | CONFIG_IDENTIFIES,
	GROUPS = ACCOUNTS | CONFIG_GROUPS,
	RETIRED = LOCAL | CONFIG_RETIRED,
};

#define SETTING_AT(path, name, kind, when, ...)            \
	{ .key = (name),                                   \
	  .type = CONFIG_##kind,                           \
	  .offset = offsetof(struct settings, path),       \
	  .size = sizeof(((struct settings *)NULL)->path), \
	  .change = CONFIG_##when,                         \
	  .scope = __VA_ARGS__ },
#define SETTING(member, ...) SETTING_AT(member, __VA_ARGS__)
#define SETTING_IN(part, member, ...) SETTING_AT(part.member, __VA_ARGS__)
#define DEFAULT(text) .initial = (text)
#define RANGE(least, greatest) .from = (least), .to = (greatest)
#define ONE_OF(text) .from = (text)
#define FORM(name) .from = (name)
#define MEMBER(declaration)
#define PART_BEGIN(tag)
#define PART_END(member)

const struct config_row config_schema[] = {
#include "node/settings/settings.def"
};

const size_t config_schema_count = ARRAY_LEN(config_schema);

_Static_assert(ARRAY_LEN(config_schema) <= SETTINGS_ROWS_MAX,
	       "raise SETTINGS_ROWS_MAX");

const struct config_row *config_row_find(const char *key)
{
	for (size_t i = 0; i < config_schema_count; i++)
		if (strcmp(config_schema[i].key, key) == 0)
			return &config_schema[i];
	return NULL;
}

bool config_row_is_named(const struct config_row *row, struct slice name)
{
	struct slice key = slice_str(row->key);

	return slice_has_prefix(key, name) &&
	       (key.len == name.len || key.data[name.len] == '.');
}

/* ---- numbers ---- */

static bool is_unsigned(enum config_type type)
{
	return type == CONFIG_COUNT || type == CONFIG_CHOICE ||
	       type == CONFIG_LEVEL;
}

static uint64_t index_of(const char *word, const char *words)
{
	struct slice rest = slice_str(words);

	for (uint64_t i = 0; rest.len > 0; i++)
		if (slice_eq(slice_cut(&rest, ' '), slice_str(word)))
			return i;
	PANIC("settings.def: %s is not one of: %s", word, words);
}

uint64_t config_row_number(const struct config_row *row, const char *text)
{
	uint64_t number = 0;
	bool is_valid;

	if (row->type == CONFIG_BOOL)
		return index_of(text, "false true");
	if (row->type == CONFIG_CHOICE || row->type == CONFIG_LEVEL)
		return index_of(text, row->from);
	if (row->type == CONFIG_OCTET)
		return (uint8_t)text[0];
	if (row->type == CONFIG_SIZE)
		is_valid = !units_size(slice_str(text), &number);
	else if (row->type == CONFIG_DURATION)
		is_valid = !units_duration(slice_str(text), &number);
	else
		is_valid = slice_to_u64(slice_str(text), UINT32_MAX, &number);
	if (!is_valid)
		PANIC("settings.def: %s cannot be %s", row->key, text);
	return number;
}

uint64_t config_number(const struct settings *settings,
		       const struct config_row *row)
{
	const void *member = config_member(settings, row);

	if (row->type == CONFIG_BOOL)
		return *(const bool *)member;
	if (row->type == CONFIG_OCTET)
		return *(const uint8_t *)member;
	if (is_unsigned(row->type))
		return *(const unsigned *)member;
	MUST(row->type == CONFIG_SIZE || row->type == CONFIG_DURATION);
	return *(const uint64_t *)member;
}

void config_set_number(struct settings *settings, const struct config_row *row,
		       uint64_t number)
{
	void *member = (char *)settings + row->offset;

	if (row->type == CONFIG_BOOL) {
		*(bool *)member = number != 0;
	} else if (row->type == CONFIG_OCTET) {
		*(uint8_t *)member = (uint8_t)number;
	} else if (is_unsigned(row->type)) {
		*(unsigned *)member = (unsigned)number;
	} else {
		MUST(row->type == CONFIG_SIZE || row->type == CONFIG_DURATION);
		*(uint64_t *)member = number;
	}
}

/* ---- defaults, and what members own ---- */

void config_member_init(struct settings *settings, const struct config_row *row)
{
	void *member = (char *)settings + row->offset;

	if (!row->initial)
		return;
	if (row->type == CONFIG_TEXT || row->type == CONFIG_PATH)
		*(char **)member = mem_dup(row->initial, strlen(row->initial));
	else
		config_set_number(settings, row,
				  config_row_number(row, row->initial));
}

static void free_texts(char **texts, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		mem_free(texts[i]);
}

void config_member_fini(struct settings *settings, const struct config_row *row)
{
	void *member = (char *)settings + row->offset;
	struct settings_listen *listen = member;
	struct settings_networks *networks = member;
	struct settings_domains *domains = member;
	struct settings_texts *texts = member;
	struct settings_certificates *pairs = member;
	struct settings_endpoints *endpoints = member;

	switch (row->type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		free_texts(member, 1);
		break;
	case CONFIG_LISTEN:
		free_texts(listen->addresses, listen->count);
		break;
	case CONFIG_NETWORKS:
		mem_free(networks->at);
		break;
	case CONFIG_DOMAINS:
		free_texts(domains->at, domains->count);
		mem_free(domains->at);
		break;
	case CONFIG_TEXTS:
		free_texts(texts->at, texts->count);
		break;
	case CONFIG_PAIRS:
		for (unsigned i = 0; i < pairs->count; i++) {
			mem_free(pairs->at[i].certificate);
			mem_free(pairs->at[i].key);
		}
		mem_free(pairs->at);
		break;
	case CONFIG_ENDPOINTS:
		for (unsigned i = 0; i < endpoints->count; i++) {
			mem_free(endpoints->at[i].name);
			mem_free(endpoints->at[i].url);
			mem_free(endpoints->at[i].secret_file);
		}
		break;
	case CONFIG_BOOL:
	case CONFIG_COUNT:
	case CONFIG_SIZE:
	case CONFIG_DURATION:
	case CONFIG_OCTET:
	case CONFIG_PERCENTS:
	case CONFIG_LEVEL:
	case CONFIG_CHOICE:
	case CONFIG_MECHANISMS:
		break;
	}
}
