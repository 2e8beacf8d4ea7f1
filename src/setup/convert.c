/*
 * The frame of a conversion, and the list of what was not mapped (convert.h).
 */
#include "setup/convert.h"

#include "base/text/printable.h"
#include "base/text/units.h"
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

#define USES 5

static const char *find_use(const char *const keys[USES], struct slice use)
{
	(void)slice_cut_prefix(&use, SLICE_LIT("\\"));
	for (size_t i = 0; i < USES; i++)
		if (slice_eq_nocase(use, slice_str(strchr(keys[i], '.') + 1)))
			return keys[i];
	return NULL;
}

const char *convert_folder_key(struct slice use)
{
	static const char *const keys[USES] = {
		"default_folders.sent",    "default_folders.drafts",
		"default_folders.trash",   "default_folders.junk",
		"default_folders.archive",
	};

	return find_use(keys, use);
}

const char *convert_use_key(struct slice use)
{
	static const char *const keys[USES] = {
		"special_use.sent", "special_use.drafts",  "special_use.trash",
		"special_use.junk", "special_use.archive",
	};

	return find_use(keys, use);
}

void convert_quota(struct draft *draft, struct slice size, const char *unit)
{
	struct buf plain = { 0 };
	struct slice text;
	uint64_t bytes;

	if (size.len == 0 || size.data[0] == '-' ||
	    conf_is_one_of(size, "unlimited"))
		return;
	for (size_t i = 0; i < size.len; i++)
		if (size.data[i] != ' ')
			buf_add_octet(&plain, size.data[i] >= 'a'
						      ? size.data[i] & 0xdf
						      : size.data[i]);
	if (is_number(buf_slice(&plain)))
		buf_add_str(&plain, unit);
	text = buf_slice(&plain);
	if (slice_cut_end(&text, 'B')) /* "GB" and "GiB" are "G" */
		(void)slice_cut_end(&text, 'I');
	if (units_size(text, &bytes))
		draft_step(draft, "Set the default quota by hand: the old one "
				  "is not a plain size.");
	else if (bytes > 0)
		draft_step(
			draft,
			"Set the default quota: murderctl quota default %.*s",
			SLICE_FMT(text));
	buf_fini(&plain);
}

/* ---- what was not mapped ---- */

static bool matches(struct slice name, const char *patterns)
{
	struct slice rest = slice_str(patterns), tail;

	while ((tail = conf_next_word(&rest)).len > 0) {
		bool has_star = slice_has(tail, '*');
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
	enum convert_effect effect; /* what this pass reports */
};

static struct convert_reason reason_for(const struct report *report,
					const struct conf_entry *entry)
{
	bool by_name = conf_is_section(entry, "service protocol");
	const struct convert_reason *it = report->reasons;

	if (entry->reason)
		return (struct convert_reason){ entry->harmless ? CONVERT_NONE
								: CONVERT_LOSS,
						NULL, entry->reason };
	while (it->patterns &&
	       !matches(slice_str(by_name ? entry->value : entry->key),
			it->patterns))
		it++;
	return *it;
}

/* The users of a passdb that is not mapped still come, without its limits. */
static bool shows_contents(const struct report *report,
			   const struct conf_entry *entry)
{
	return entry->is_section && entry->mapped &&
	       (!entry->reason || (report->effect == CONVERT_LOSS &&
				   conf_is_section(entry, "passdb")));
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
			printable_add(slice_str(entry->key), name);
		if (named && name->len > start)
			buf_add_octet(name, ' ');
		if (named)
			printable_add(slice_str(entry->value), name);
		if (entry->reason || !entry->mapped) {
			struct convert_reason why = reason_for(report, entry);

			if (why.effect == report->effect)
				report->skipped(report->arg, entry,
						buf_cstr(name), why.text,
						why.effect);
		}
		if (shows_contents(report, entry)) {
			buf_add_str(name, " > ");
			report_section(report, entry, name);
		}
	}
}

/* Before conf_normalize. Dovecot 2.4 does not start without that setting. */
static void convert_old_server(const struct conf *conf, struct draft *draft)
{
	const char *kind = "cyrus";

	if (conf->server == CONF_DOVECOT)
		kind = conf_find(&conf->top, "dovecot_config_version")
			       ? "dovecot-2.4"
			       : "dovecot-2.3";
	draft_set(draft, "migrate.old_server", slice_str(kind));
	draft_comment(draft, "migrate.old_server",
		      "Logins and mail are deferred until `murderctl cutover` "
		      "knows the old server.");
}

void convert(struct conf *conf, struct draft *draft, convert_skipped *skipped,
	     void *arg)
{
	struct report report = { convert_cyrus_reasons, skipped, arg,
				 CONVERT_LOSS };
	struct buf name = { 0 };

	convert_old_server(conf, draft);
	if (conf->server == CONF_DOVECOT) {
		report.reasons = convert_dovecot_reasons;
		conf_normalize(conf);
		convert_dovecot_mail_flow(conf, draft);
		convert_dovecot(conf, draft);
		convert_dovecot_folders(conf, draft);
		convert_dovecot_sasl(conf, draft);
		convert_dovecot_logins(conf, draft);
		convert_dovecot_sso(conf, draft);
		convert_dovecot_sieve(conf, draft);
	} else {
		convert_cyrus(conf, draft);
		convert_cyrus_sasl(conf, draft);
		convert_cyrus_logins(conf, draft);
		convert_cyrus_sso(conf, draft);
		convert_cyrus_sieve(conf, draft);
	}
	draft_step(draft, "Bring the mail over, as in docs/moving.md: "
			  "murderctl cutover");
	for (; report.effect <= CONVERT_NONE; report.effect++) {
		buf_clear(&name);
		report_section(&report, &conf->top, &name);
	}
	buf_fini(&name);
}

void convert_complete(struct draft *draft)
{
	draft_set(draft, "user", SLICE_LIT("murder"));
	if (!draft_find(draft, "listen.lmtp")) {
		draft_add(draft, "listen.lmtp", SLICE_LIT("127.0.0.1:24"));
		draft_step(draft, "Make the MTA deliver over LMTP to "
				  "127.0.0.1:24, or change listen.lmtp.");
	}
}
