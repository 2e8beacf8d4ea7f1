/*
 * The setting default_folders (new_folders.h).
 */
#include "node/settings/new_folders.h"

#include "base/text/printable.h"
#include "base/text/unicode.h"

/* In the order of settings.default_folders. */
static const struct {
	const char *key;
	enum directory_use use;
} rows[SETTINGS_FOLDERS] = {
	{ "default_folders.sent", DIRECTORY_USE_SENT },
	{ "default_folders.drafts", DIRECTORY_USE_DRAFTS },
	{ "default_folders.trash", DIRECTORY_USE_TRASH },
	{ "default_folders.junk", DIRECTORY_USE_JUNK },
	{ "default_folders.archive", DIRECTORY_USE_ARCHIVE },
};

struct default_folders new_folders(const struct settings *settings)
{
	char *const *names = settings->default_folders;
	struct default_folders folders = { 0 };

	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++)
		if (names[i])
			folders.names[__builtin_ctz(rows[i].use)] =
				slice_str(names[i]);
	return folders;
}

static bool is_normal(struct slice name)
{
	struct buf normal = { 0 };
	bool same = !unicode_nfc(name, &normal) &&
		    slice_eq(name, buf_slice(&normal));

	buf_fini(&normal);
	return same;
}

/* What is wrong with the n-th name, or NULL. */
static const char *name_fault(const struct settings *settings, unsigned n)
{
	struct slice name = slice_str(settings->default_folders[n]);

	if (!default_folder_name_ok(name) || printable_span(name) < name.len)
		return "needs the name of a top-level folder other than INBOX: "
		       "up to 200 bytes of UTF-8 without . / ! ^ % *";
	if (!is_normal(name))
		return "needs a name in Unicode's composed form (NFC)";
	if (slice_eq(name, slice_str(settings->others_prefix)) ||
	    slice_eq(name, slice_str(settings->shared_prefix)))
		return "is the name of a namespace";
	for (unsigned i = 0; i < n; i++)
		if (settings->default_folders[i] &&
		    slice_eq(name, slice_str(settings->default_folders[i])))
			return "is the name of another default folder";
	return NULL;
}

void new_folders_check(const struct settings *settings, settings_fault *fault,
		       void *arg)
{
	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		const char *text = settings->default_folders[i]
					   ? name_fault(settings, i)
					   : NULL;

		if (text)
			fault(arg, rows[i].key, text);
	}
}
