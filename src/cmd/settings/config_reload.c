/*
 * Compares the file with the running settings, row by row of the table.
 *
 * The new settings are a shallow copy of the running ones, in which the members
 * that have changed are those of the file. So an unchanged string or list keeps
 * its address, and every version is kept until the daemon ends.
 */
#include "cmd/settings/config_reload.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cmd/settings/config_schema.h"
#include "io/network.h"

struct config_version {
	struct config_version *older;
	struct settings file;   /* owns what was read */
	struct settings merged; /* borrows from this and from older versions */
};

/* ---- values ---- */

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

static bool same_texts(const struct settings_domains *a,
		       const struct settings_domains *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (!same_text(a->at[i], b->at[i]))
			return false;
	return a->count == b->count;
}

static bool same_few_texts(const struct settings_texts *a,
			   const struct settings_texts *b)
{
	for (unsigned i = 0; i < a->count && i < b->count; i++)
		if (!same_text(a->at[i], b->at[i]))
			return false;
	return a->count == b->count;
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

static size_t plain_difference(const void *a, const void *b, size_t size)
{
	return memcmp(a, b, size) == 0 ? 0 : size;
}

/* 0 if the values are the same; else the size of one. */
static size_t difference(enum config_type type, const void *a, const void *b)
{
	switch (type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		return same_text(*(char *const *)a, *(char *const *)b)
			       ? 0
			       : sizeof(char *);
	case CONFIG_BOOL:
		return plain_difference(a, b, sizeof(bool));
	case CONFIG_SWITCH:
		return plain_difference(a, b, sizeof(enum settings_switch));
	case CONFIG_COUNT:
	case CONFIG_LEVEL:
	case CONFIG_CHOICE:
	case CONFIG_MECHANISMS:
		return plain_difference(a, b, sizeof(unsigned));
	case CONFIG_SIZE:
	case CONFIG_DURATION:
		return plain_difference(a, b, sizeof(uint64_t));
	case CONFIG_OCTET:
		return plain_difference(a, b, sizeof(char));
	case CONFIG_LISTEN:
		return same_listen(a, b) ? 0 : sizeof(struct settings_listen);
	case CONFIG_NETWORKS:
		return same_networks(a, b) ? 0
					   : sizeof(struct settings_networks);
	case CONFIG_DOMAINS:
		return same_texts(a, b) ? 0 : sizeof(struct settings_domains);
	case CONFIG_TEXTS:
		return same_few_texts(a, b) ? 0 : sizeof(struct settings_texts);
	case CONFIG_ENDPOINTS:
		return same_endpoints(a, b) ? 0
					    : sizeof(struct settings_endpoints);
	case CONFIG_PERCENTS:
		return plain_difference(a, b, SETTINGS_PERCENTS_MAX);
	case CONFIG_PAIRS:
		return same_pairs(a, b) ? 0
					: sizeof(struct settings_certificates);
	}
	PANIC("setting of type %d", (int)type);
}

/* ---- merging ---- */

/* The node's own certificate lies in the data directory, which stays. */
static bool follows_data(const struct config_row *row,
			 const struct config_version *version)
{
	return (row->offset == offsetof(struct settings, tls_certificate) ||
		row->offset == offsetof(struct settings, tls_key)) &&
	       !same_text(version->file.data, version->merged.data) &&
	       settings_has_own_certificate(&version->file);
}

static void check_readable(const char *key, const char *path,
			   struct buf *problems)
{
	int errnum;

	if (!path || access(path, R_OK) == 0)
		return;
	errnum = errno;
	buf_printf(problems, "%s: cannot read %s: %s", key, path,
		   strerror(errnum));
	if (errnum == EACCES)
		reload_explain_denied(problems);
	buf_add_octet(problems, '\n');
}

static void merge_row(const struct config_row *row,
		      struct config_version *version,
		      struct reload_report *report)
{
	const void *from = (const char *)&version->file + row->offset;
	void *to = (char *)&version->merged + row->offset;
	size_t size = difference(row->type, from, to);

	if (size == 0 || follows_data(row, version))
		return;
	if (row->change == CONFIG_RESTART) {
		buf_printf(&report->restart, "%s\n", row->key);
		return;
	}
	memcpy(to, from, size);
	buf_printf(&report->applied, "%s\n", row->key);
	if (row->type == CONFIG_PATH)
		check_readable(row->key, *(char *const *)from,
			       &report->problems);
}

/* These are read at each use, so nothing else would report them now. */
static void check_files(const struct settings *settings, struct buf *problems)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		const void *path = (const char *)settings + row->offset;

		if (row->type == CONFIG_PATH && row->change == CONFIG_LIVE &&
		    path != &settings->nginx_secret_file)
			check_readable(row->key, *(char *const *)path,
				       problems);
	}
	for (unsigned i = 0; i < settings->events.endpoints.count; i++)
		check_readable("events.endpoints",
			       settings->events.endpoints.at[i].secret_file,
			       problems);
	check_readable("master.password_file", settings->master_password_file,
		       problems);
}

static bool any_master(const char *address unused_arg)
{
	return true; /* it was checked with its file */
}

static void on_conflict(void *arg, const char *key, const char *text)
{
	buf_printf(arg, "%s %s, which takes a restart\n", key, text);
}

static void explain_unreadable(const char *path, struct buf *problems)
{
	if (access(path, R_OK) == 0 || errno != EACCES)
		return;
	problems->len--; /* the newline */
	reload_explain_denied(problems);
	buf_add_octet(problems, '\n');
}

const struct settings *config_reload_read(void *arg,
					  const struct settings *current,
					  struct reload_report *report)
{
	struct config_reload *reload = arg;
	struct config_version *version = mem_zalloc(1, sizeof(*version));

	settings_init(&version->file);
	version->merged = *current;
	if (reload->load(reload->arg, &version->file, &report->problems)) {
		explain_unreadable(reload->path, &report->problems);
	} else {
		for (size_t i = 0; i < config_schema_count; i++)
			merge_row(&config_schema[i], version, report);
		settings_check(&version->merged, any_master, on_conflict,
			       &report->problems);
	}
	report->refused = report->problems.len > 0;
	if (report->refused) {
		buf_clear(&report->applied);
		buf_clear(&report->restart);
	} else {
		check_files(&version->merged, &report->problems);
	}
	if (report->applied.len == 0) {
		settings_fini(&version->file);
		mem_free(version);
		return NULL;
	}
	version->older = reload->newest;
	reload->newest = version;
	return &version->merged;
}

void config_reload_fini(struct config_reload *reload)
{
	while (reload->newest) {
		struct config_version *version = reload->newest;

		reload->newest = version->older;
		settings_fini(&version->file);
		mem_free(version);
	}
}
