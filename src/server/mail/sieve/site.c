/*
 * Loads the site's Sieve scripts (site.h).
 */
#include "server/mail/sieve/site.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "base/pack.h"
#include "io/disk.h"
#include "io/text_file.h"
#include "server/core/settings/config_report.h"
#include "server/mail/sieve/user_file.h"

#define SUFFIX ".sieve"

struct loading {
	struct sieve_site *site;
	settings_fault *fault;
	void *arg;
	bool failed;
	struct buf digested;

	/* the setting that is being read */
	const char *key;
	struct site_scripts *list;
	size_t max;
	const char *directory;
};

static printf_like(2, 3) void report(struct loading *l, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	l->fault(l->arg, l->key, buf_cstr(&text));
	l->failed = true;
	buf_fini(&text);
}

static void compile(struct loading *l, const char *path, struct slice name,
		    struct slice text)
{
	struct site_script *added = &l->list->at[l->list->count];
	size_t start = l->digested.len;
	struct sieve_error error;

	if (sieve_compile(name, text, &added->script, &error)) {
		report(l, "%s:%u: %s", path, error.line, error.text);
		return;
	}
	added->name = arena_slice(&l->site->arena, name);
	l->list->count++;
	pack_bytes(&l->digested, slice_str(l->key));
	pack_bytes(&l->digested,
		   l->list == &l->site->global ? name : SLICE_NONE);
	pack_bytes(&l->digested, text);
	/* An odd factor makes the order count. */
	l->list->digest = l->list->digest * 31 +
			  xxh3(slice_from(buf_slice(&l->digested), start));
}

static void load_file(struct loading *l, const char *path, struct slice name)
{
	struct buf text = { 0 };
	struct text_fault fault;

	if (l->list->count == l->max) {
		report(l, "%s: there are more than %zu scripts", path, l->max);
		return;
	}
	/* Nodes compare digests of the bytes; the parser skips a mark. */
	fault = text_file_read_bytes(path, SIEVE_SCRIPT_MAX, &text);
	if (fault.errnum == EFBIG)
		report(l, "%s is larger than %d bytes", path, SIEVE_SCRIPT_MAX);
	else if (fault.errnum)
		report(l, "cannot read %s: %s", path, fault.why);
	else
		compile(l, path, name, buf_slice(&text));
	buf_fini(&text);
}

static void load_entry(void *arg, const char *file)
{
	struct loading *l = arg;
	struct slice name = slice_str(file);
	const char *path;

	if (file[0] == '.' || !slice_has_suffix(name, SLICE_LIT(SUFFIX)))
		return;
	path = arena_printf(&l->site->arena, "%s/%s", l->directory, file);
	name.len -= strlen(SUFFIX);
	load_file(l, path,
		  l->list == &l->site->global ? name : slice_str(path));
}

static void load_path(struct loading *l, const char *path)
{
	struct disk *disk = io_disk();
	struct stat file;

	l->directory = path;
	if (stat(path, &file) != 0 || access(path, R_OK) != 0)
		report(l, "cannot read %s: %s", path, strerror(errno));
	else if (S_ISREG(file.st_mode) && l->list != &l->site->global)
		load_file(l, path, slice_str(path));
	else if (l->list == &l->site->fallback)
		report(l, "%s is not a file", path);
	else if (!S_ISDIR(file.st_mode))
		report(l, "%s is not a directory", path);
	else if (disk->list(disk, path, load_entry, l))
		report(l, "cannot list the directory %s", path);
}

static void load_setting(struct loading *l, const char *key,
			 struct site_scripts *list, size_t max,
			 const struct settings_texts *paths)
{
	l->key = key;
	l->list = list;
	l->max = max;
	list->at = arena_zalloc(&l->site->arena, max, sizeof(*list->at));
	for (unsigned i = 0; i < paths->count; i++)
		load_path(l, paths->at[i]);
}

static void check_scanner(struct loading *l, const char *key,
			  const struct settings_scanner *settings, unsigned top)
{
	const struct sieve_scanner scanner = sieve_site_scanner(settings);
	struct buf why = { 0 };

	l->key = key;
	if (!sieve_scanner_check(&scanner, top, &why))
		report(l, "%s", buf_cstr(&why));
	buf_fini(&why);
}

static void check_pattern(struct loading *l, const char *key,
			  const char *pattern)
{
	int error = pattern ? sieve_user_file_check(pattern) : 0;

	l->key = key;
	if (error)
		report(l, "cannot open the directory of %s: %s", pattern,
		       strerror(error));
}

struct sieve_site *sieve_site_load(const struct settings *settings,
				   settings_fault *fault, void *arg)
{
	const struct settings_sieve *sieve = &settings->sieve;
	const struct settings_texts global = {
		{ sieve->global_directory }, sieve->global_directory != NULL
	};
	const struct settings_texts fallback = {
		{ sieve->default_script }, sieve->default_script != NULL
	};
	struct sieve_site *site = mem_zalloc(1, sizeof(*site));
	struct loading l = { .site = site, .fault = fault, .arg = arg };
	struct sha256 digest;

	load_setting(&l, "sieve.before", &site->before, SITE_CHAIN_MAX,
		     &sieve->before);
	load_setting(&l, "sieve.after", &site->after, SITE_CHAIN_MAX,
		     &sieve->after);
	load_setting(&l, "sieve.global_directory", &site->global,
		     SITE_GLOBAL_MAX, &global);
	load_setting(&l, "sieve.default_script", &site->fallback, 1, &fallback);
	check_pattern(&l, "sieve.user_before", sieve->user_before);
	check_pattern(&l, "sieve.user_after", sieve->user_after);
	check_scanner(&l, "sieve.spam_header", &sieve->spam, SIEVE_SPAM_TOP);
	check_scanner(&l, "sieve.virus_header", &sieve->virus, SIEVE_VIRUS_TOP);
	sha256(buf_slice(&l.digested), &digest);
	buf_clear(&l.digested);
	hex_encode(slice_of(digest.octets, sizeof(site->digest) / 2),
		   &l.digested);
	memcpy(site->digest, buf_cstr(&l.digested), sizeof(site->digest));
	buf_fini(&l.digested);
	if (l.failed)
		sieve_site_free(&site);
	return site;
}

static void scripts_fini(struct site_scripts *list)
{
	for (size_t i = 0; i < list->count; i++)
		sieve_script_unref(&list->at[i].script);
}

void sieve_site_free(struct sieve_site **sitep)
{
	struct sieve_site *site = *sitep;

	*sitep = NULL;
	if (!site)
		return;
	scripts_fini(&site->before);
	scripts_fini(&site->after);
	scripts_fini(&site->global);
	scripts_fini(&site->fallback);
	arena_fini(&site->arena);
	mem_free(site);
}

void sieve_site_digests(const struct sieve_site *site,
			struct config_files *files)
{
	files->digests[CONFIG_SIEVE_BEFORE] = site->before.digest;
	files->digests[CONFIG_SIEVE_AFTER] = site->after.digest;
	files->digests[CONFIG_SIEVE_GLOBAL] = site->global.digest;
	files->digests[CONFIG_SIEVE_DEFAULT] = site->fallback.digest;
}

struct sieve_script *sieve_site_global(const struct sieve_site *site,
				       struct slice name)
{
	for (size_t i = 0; i < site->global.count; i++)
		if (slice_eq(site->global.at[i].name, name))
			return site->global.at[i].script;
	return NULL;
}
