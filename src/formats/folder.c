/*
 * Folder names and subscriptions in files (folder.h).
 */
#include "formats/folder.h"

#include "base/text/unicode.h"
#include "formats/cyrus.h"
#include "formats/sniff.h"
#include "imap/utf7.h"

#define INBOX SLICE_LIT("INBOX")

/* What `murderctl export` and Dovecot's listescape plugin escape. */
static void unescape(struct buf *text)
{
	static const char *const escapes[] = { "\\2e", "\\5c", "\\7e" };
	static const uint8_t plain[] = { '.', '\\', '~' };
	struct slice rest = buf_slice(text);

	for (text->len = 0; rest.len > 0; text->len++) {
		uint8_t byte = rest.data[0];
		size_t len = 1;

		for (size_t i = 0; i < ARRAY_LEN(escapes); i++)
			if (slice_has_prefix(rest, slice_str(escapes[i]))) {
				byte = plain[i];
				len = strlen(escapes[i]);
			}
		text->data[text->len] = byte;
		rest = slice_from(rest, len);
	}
}

static bool add_component(struct buf *path, struct slice name,
			  enum folder_style style)
{
	struct buf text = { 0 };
	bool good;

	if (imap_utf7_decode(name, &text))
		buf_add_slice(&text, name);
	if (style != FOLDER_CYRUS && style != FOLDER_UNITS)
		unescape(&text);
	for (size_t i = 0; style == FOLDER_CYRUS && i < text.len; i++)
		if (text.data[i] == '^')
			text.data[i] = '.';
	if (path->len > 0)
		buf_add_octet(path, '/');
	good = text.len > 0 && slice_find(buf_slice(&text), '/') == text.len &&
	       slice_find(buf_slice(&text), '\0') == text.len &&
	       unicode_nfc(buf_slice(&text), path) == ERR_NONE;
	buf_fini(&text);
	return good;
}

bool folder_path_add(struct buf *path, struct slice name,
		     enum folder_style style)
{
	static const uint8_t separators[] = {
		[FOLDER_DOTS] = '.',    [FOLDER_CYRUS] = '.',
		[FOLDER_SLASHES] = '/', [FOLDER_TABS] = '\t',
		[FOLDER_UNITS] = 0x1f,
	};

	if (style == FOLDER_PLAIN)
		return add_component(path, name, style);
	if (name.len == 0 || name.data[name.len - 1] == separators[style])
		return false;
	while (name.len > 0)
		if (!add_component(path, slice_cut(&name, separators[style]),
				   style))
			return false;
	return true;
}

void folder_path_finish(struct buf *path)
{
	struct slice rest = buf_slice(path);

	if (!slice_eq_nocase(slice_cut(&rest, '/'), INBOX))
		return;
	memcpy(path->data, INBOX.data, INBOX.len);
	if (path->len == INBOX.len)
		buf_clear(path);
}

/* ---- subscriptions ---- */

struct listing {
	folder_visit *visit;
	void *arg;
	struct buf path;
};

static void visit_name(struct listing *listing, struct slice name,
		       enum folder_style style)
{
	buf_clear(&listing->path);
	if (name.len > 0 && !folder_path_add(&listing->path, name, style))
		return;
	folder_path_finish(&listing->path);
	listing->visit(listing->arg, buf_slice(&listing->path));
}

/* "INBOX", or "INBOX.Sent" for Sent; anything else is another namespace's. */
static void visit_below_inbox(struct listing *listing, struct slice name,
			      uint8_t separator, enum folder_style style)
{
	if (slice_eq(slice_cut(&name, separator), INBOX))
		visit_name(listing, name, style);
}

static void visit_cyrus(struct listing *listing, struct slice line)
{
	struct slice key = slice_cut(&line, '\t');
	struct cyrus_name name;

	if (slice_has_prefix(key, SLICE_LIT("NINBOX"))) {
		visit_below_inbox(listing, slice_from(key, 1), 0x1f,
				  FOLDER_UNITS);
		return;
	}
	cyrus_name_split(key, &name);
	if (name.personal && !name.deleted)
		visit_name(listing, name.folder, FOLDER_CYRUS);
}

void folder_subscriptions(struct slice text, enum folder_list list,
			  folder_visit *visit, void *arg)
{
	struct listing listing = { .visit = visit, .arg = arg };
	bool tabs;

	text = utf8_skip_bom(text);
	tabs = slice_has_prefix(text, SLICE_LIT("V\t2"));
	if (tabs)
		slice_cut(&text, '\n');
	while (text.len > 0) {
		struct slice line = slice_cut_line(&text);

		if (line.len == 0)
			continue;
		if (list == FOLDER_LIST_CYRUS) {
			visit_cyrus(&listing, line);
		} else if (list == FOLDER_LIST_COURIER) {
			visit_below_inbox(&listing, line, '.', FOLDER_DOTS);
		} else if (tabs) {
			visit_name(&listing, line, FOLDER_TABS);
		} else if (list == FOLDER_LIST_MBOX) {
			if (slice_has_suffix(line, SLICE_LIT(".mbox")))
				line.len -= strlen(".mbox");
			visit_name(&listing, line, FOLDER_SLASHES);
		} else {
			visit_name(&listing, line, FOLDER_DOTS);
			visit_name(&listing, line, FOLDER_SLASHES);
		}
	}
	buf_fini(&listing.path);
}
