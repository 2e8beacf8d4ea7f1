/*
 * The frame of a conversion, and the list of what was not mapped (convert.h).
 */
#include "setup/convert.h"

#include "base/printable.h"
#include "setup/convert_impl.h"

static bool is_number(struct slice text)
{
	uint64_t number;

	return slice_to_u64(text, UINT64_MAX, &number);
}

void convert_amount(const struct conf_entry *section, const char *keys,
		    const char *unit, struct draft *draft, const char *to)
{
	struct slice value = slice_str(conf_take(section, keys, ""));
	struct buf text = { 0 };

	if (value.len == 0)
		return;
	buf_add_slice(&text, value);
	if (is_number(value))
		buf_add_str(&text, unit);
	draft_set(draft, to, buf_slice(&text));
	buf_fini(&text);
}

void convert_text(const struct conf_entry *section, const char *keys,
		  struct draft *draft, const char *to)
{
	convert_amount(section, keys, "", draft, to);
}

const char *convert_folder_key(struct slice use)
{
	static const char *const keys[] = {
		"default_folders.sent",    "default_folders.drafts",
		"default_folders.trash",   "default_folders.junk",
		"default_folders.archive",
	};

	if (slice_has_prefix(use, SLICE_LIT("\\")))
		use = slice_from(use, 1);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (slice_eq_nocase(use, slice_str(strchr(keys[i], '.') + 1)))
			return keys[i];
	return NULL;
}

void convert_quota(struct draft *draft, struct slice size, const char *unit)
{
	struct buf plain = { 0 };

	for (size_t i = 0; i < size.len; i++)
		if (size.data[i] != ' ')
			buf_add_octet(&plain, size.data[i]);
	if (plain.len > 0 && plain.data[0] > '0' && plain.data[0] <= '9') {
		if (is_number(buf_slice(&plain)))
			buf_add_str(&plain, unit);
		draft_step(draft,
			   "Set the default quota: murderctl quota default %s",
			   buf_cstr(&plain));
	}
	buf_fini(&plain);
}

void convert_plaintext(struct draft *draft)
{
	draft_set_bool(draft, "login.plain_without_tls", true);
	draft_step(draft, "Remove login.plain_without_tls unless clients need "
			  "it: as before, passwords are accepted without TLS.");
}

/* ---- what was not mapped ---- */

static bool matches(struct slice name, const char *patterns)
{
	struct slice rest = slice_str(patterns), tail;

	while ((tail = conf_next_word(&rest)).len > 0) {
		bool has_star = slice_find(tail, '*') < tail.len;
		struct slice head = slice_cut(&tail, '*');

		if (has_star ? slice_has_prefix_nocase(name, head) &&
				       slice_has_suffix(name, tail)
			     : slice_eq_nocase(name, head))
			return true;
	}
	return false;
}

struct report {
	const struct convert_reason *reasons;
	convert_skipped *skipped;
	void *arg;
};

static const char *reason_for(const struct report *report,
			      const struct conf_entry *entry)
{
	bool by_name = conf_is_section(entry, "service protocol");

	if (entry->reason)
		return entry->reason;
	for (const struct convert_reason *it = report->reasons; it->patterns;
	     it++)
		if (matches(slice_str(by_name ? entry->value : entry->key),
			    it->patterns))
			return it->text;
	return "Murder has no such setting";
}

/* Recursion is bounded by CONF_DEPTH_MAX. */
static void report_section(const struct report *report,
			   const struct conf_entry *section, struct buf *name)
{
	size_t start = name->len;

	CONF_FOREACH (entry, section) {
		bool named = entry->is_section && entry->value[0];

		name->len = start;
		if (!conf_is_section(entry, "entry"))
			buf_printf(name, named ? "%s " : "%s", entry->key);
		if (named)
			printable_add(slice_str(entry->value), name);
		if (entry->reason || !entry->mapped) {
			report->skipped(report->arg, entry, buf_cstr(name),
					reason_for(report, entry));
		} else if (entry->is_section) {
			buf_add_str(name, " > ");
			report_section(report, entry, name);
		}
	}
}

void convert(struct conf *conf, struct draft *draft, convert_skipped *skipped,
	     void *arg)
{
	struct report report = { convert_cyrus_reasons, skipped, arg };
	struct buf name = { 0 };

	draft_set(draft, "user", SLICE_LIT("murder"));
	if (conf->server == CONF_DOVECOT) {
		report.reasons = convert_dovecot_reasons;
		convert_dovecot(conf, draft);
		convert_dovecot_logins(conf, draft);
		convert_dovecot_sieve(conf, draft);
	} else {
		convert_cyrus(conf, draft);
		convert_cyrus_logins(conf, draft);
		convert_cyrus_sieve(conf, draft);
	}
	if (!draft_find(draft, "listen.lmtp")) {
		draft_add(draft, "listen.lmtp", SLICE_LIT("127.0.0.1:24"));
		draft_step(draft, "Make the MTA deliver over LMTP to "
				  "127.0.0.1:24, or change listen.lmtp.");
	}
	draft_step(draft, "Bring the mail over with `murderctl migrate` or "
			  "`murderctl import`.");
	report_section(&report, &conf->top, &name);
	buf_fini(&name);
}
