/*
 * The control files of a Maildir and a Cyrus spool, and the detection of file
 * types: the same bytes go through every parser.
 */
#include "base/panic.h"
#include "base/text/unicode.h"
#include "formats/cyrus.h"
#include "formats/emlx.h"
#include "formats/folder.h"
#include "formats/home_list.h"
#include "formats/maildir.h"
#include "formats/mh.h"
#include "formats/sniff.h"
#include "formats/uidlist_extent.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_path(void *arg unused_arg, struct slice path)
{
	MUST(utf8_valid(path));
	MUST(!slice_has_suffix(path, SLICE_LIT("/")));
	while (path.len > 0)
		MUST(slice_cut(&path, '/').len > 0);
}

static void check_keywords(void *arg unused_arg, struct slice base,
			   struct slice keywords)
{
	MUST(base.len > 0);
	MUST(keywords.len == 0 || slice_has_suffix(keywords, SLICE_LIT("\n")));
}

static void check_range(void *arg unused_arg, uint32_t first, uint32_t last,
			enum format_flag flag)
{
	MUST(first <= last && flag != 0);
}

static void check_emlx(struct slice text, struct format_flags *flags)
{
	struct emlx emlx;

	if (emlx_parse(text, &emlx))
		return;
	MUST(emlx.message.len < text.len && emlx.date_s >= 0);
	emlx_flags(&emlx, flags);
}

static void check_maildir(struct slice text, struct format_flags *flags)
{
	struct maildir_keywords keywords;
	struct slice rest = text;
	struct slice base;
	uint32_t uidvalidity;
	uint32_t uid;

	maildir_keywords_parse(text, &keywords);
	maildir_name_flags(text, &keywords, flags);
	MUST(maildir_name_time(text) >= 0);
	MUST(maildir_name_uid(text) == 0 || text.len > strlen(",U="));
	maildir_courier_list(text, check_keywords, NULL);
	if (maildir_uidlist_head(&rest, &uidvalidity, &uid))
		MUST(uidvalidity != 0 && uid != 0 && rest.len < text.len);
	while (maildir_uidlist_next(&rest, &uid, &base))
		MUST(base.len + rest.len < text.len);
}

static void check_cyrus(struct slice text, struct format_flags *flags)
{
	struct cyrus_header header;
	struct cyrus_record record;
	struct arena arena = { 0 };
	struct cyrus_index index;
	struct cyrus_name name;

	if (cyrus_header_parse(text, &arena, &header))
		MUST(header.is_mail && header.name.len == 0);
	cyrus_name_split(header.name, &name);
	MUST(name.top.len + name.folder.len <= header.name.len);
	if (cyrus_index_open(text, &index) == ERR_NONE)
		while (cyrus_index_next(&index, &record))
			cyrus_record_flags(&record, &header, flags);
	arena_fini(&arena);
}

static void check_way_back(struct slice text)
{
	struct uidlist_extent extent;
	struct home_entry entry;
	size_t left = text.len;

	uidlist_extent_read(text, &extent);
	MUST(extent.used_below <= (uint64_t)UINT32_MAX + 1);
	while (home_list_next(&text, &entry) == ERR_NONE) {
		MUST(entry.user.len > 0 && entry.home.len > 0);
		MUST(text.len < left);
		left = text.len;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data, size);
	struct format_flags flags = { 0 };

	MUST(sniff(text) == sniff(slice_first(text, SNIFF_SIZE)));
	check_maildir(text, &flags);
	check_cyrus(text, &flags);
	check_emlx(text, &flags);
	check_way_back(text);
	mh_sequences(text, check_range, NULL);
	MUST(flags.count <= FORMAT_KEYWORDS_MAX);
	folder_subscriptions(text, FOLDER_LIST_DOVECOT, check_path, NULL);
	folder_subscriptions(text, FOLDER_LIST_MBOX, check_path, NULL);
	folder_subscriptions(text, FOLDER_LIST_COURIER, check_path, NULL);
	folder_subscriptions(text, FOLDER_LIST_CYRUS, check_path, NULL);
	format_flags_fini(&flags);
	return 0;
}
