/*
 * Compares one setting in two struct settings (config_schema.h).
 */
#include <string.h>

#include "base/panic.h"
#include "io/net/network.h"
#include "node/settings/config_schema.h"

static bool same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool same_socket(const struct settings_socket *a,
			const struct settings_socket *b)
{
	return a->has_owner == b->has_owner && a->owner == b->owner &&
	       a->has_group == b->has_group && a->group == b->group &&
	       a->mode == b->mode;
}

static bool same_listen(const struct settings_listen *a,
			const struct settings_listen *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (!same_text(a->addresses[i], b->addresses[i]) ||
		    a->options[i] != b->options[i] ||
		    !same_socket(&a->sockets[i], &b->sockets[i]))
			return false;
	return a->count == b->count;
}

static bool same_networks(const struct settings_networks *a,
			  const struct settings_networks *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (io_network_compare(&a->at[i], &b->at[i]) != 0)
			return false;
	return a->count == b->count;
}

static bool same_texts(char *const *a, char *const *b, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (!same_text(a[i], b[i]))
			return false;
	return true;
}

static bool same_domains(const struct settings_domains *a,
			 const struct settings_domains *b)
{
	return a->count == b->count && same_texts(a->at, b->at, a->count);
}

static bool same_few_texts(const struct settings_texts *a,
			   const struct settings_texts *b)
{
	return a->count == b->count && same_texts(a->at, b->at, a->count);
}

static bool same_pairs(const struct settings_certificates *a,
		       const struct settings_certificates *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (!same_text(a->at[i].certificate, b->at[i].certificate) ||
		    !same_text(a->at[i].key, b->at[i].key))
			return false;
	return a->count == b->count;
}

static bool same_endpoints(const struct settings_endpoints *a,
			   const struct settings_endpoints *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (!same_text(a->at[i].name, b->at[i].name) ||
		    !same_text(a->at[i].url, b->at[i].url) ||
		    !same_text(a->at[i].secret_file, b->at[i].secret_file) ||
		    a->at[i].types != b->at[i].types)
			return false;
	return a->count == b->count;
}

static bool same_member(const struct config_row *row, const void *a,
			const void *b)
{
	switch (row->type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		return same_texts(a, b, 1);
	case CONFIG_LISTEN:
		return same_listen(a, b);
	case CONFIG_NETWORKS:
		return same_networks(a, b);
	case CONFIG_DOMAINS:
		return same_domains(a, b);
	case CONFIG_TEXTS:
		return same_few_texts(a, b);
	case CONFIG_ENDPOINTS:
		return same_endpoints(a, b);
	case CONFIG_PAIRS:
		return same_pairs(a, b);
	case CONFIG_BOOL:
	case CONFIG_COUNT:
	case CONFIG_LEVEL:
	case CONFIG_CHOICE:
	case CONFIG_MECHANISMS:
	case CONFIG_SIZE:
	case CONFIG_DURATION:
	case CONFIG_OCTET:
	case CONFIG_PERCENTS:
		return memcmp(a, b, row->size) == 0;
	}
	PANIC("setting of type %d", (int)row->type);
}

bool config_differs(const struct config_row *row, const struct settings *a,
		    const struct settings *b)
{
	return !same_member(row, config_member(a, row), config_member(b, row));
}
