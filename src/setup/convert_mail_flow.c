/*
 * Dovecot's quota-status replies, quota warnings and spam training.
 *
 * The scripts behind them are not read. Training is recognised by its usual
 * form: an IMAPSieve rule for Junk whose script is named after spam or ham.
 */
#include "setup/convert_impl.h"

#define RULES_MAX 20 /* numbered settings that are looked for */

static void dismiss(struct conf_entry *entry, const char *reason)
{
	if (!entry)
		return;
	entry->reason = reason;
	entry->harmless = true;
}

static bool contains(const char *text, const char *word)
{
	for (; *text; text++)
		if (slice_has_prefix_nocase(slice_str(text), slice_str(word)))
			return true;
	return false;
}

/* ---- quota-status ---- */

static bool take_dunno(struct conf_entry *entry)
{
	return entry && (entry->mapped = slice_eq_nocase(
				 slice_str(entry->value), SLICE_LIT("DUNNO")));
}

void convert_dovecot_policy(const struct conf_entry *top, struct draft *draft)
{
	const char *reply =
		convert_delivery_take(top, "quota_status_overquota");
	bool passes =
		take_dunno(convert_delivery_find(top, "quota_status_success"));

	if (!take_dunno(convert_delivery_find(top, "quota_status_nouser")) ||
	    !passes)
		draft_step(draft,
			   "Check Postfix's restrictions: listen.policy "
			   "neither permits mail nor rejects unknown users.");
	draft_set(draft, "quota.policy_reply",
		  slice_str(reply[0] ? reply : "554 5.2.2 Mailbox is full"));
}

/* ---- warnings ---- */

static void add_threshold(struct conf_entry *entry, struct slice number,
			  bool falling, struct draft *draft)
{
	uint64_t percent;

	if (falling) {
		entry->reason =
			"users get no message when they have made room again";
	} else if (slice_to_u64(number, 100, &percent) && percent > 0) {
		entry->mapped = true;
		/* Without a grace, the usage hardly ever reaches the limit. */
		draft_add(draft, "quota.warn_at",
			  percent == 100 ? SLICE_LIT("99") : number);
		draft_step(draft, "To keep your wording of quota warnings, put "
				  "it into quota.warning_file.");
	}
}

/* 2.3: "storage=95%% quota-warning 95 %u" */
static void convert_warning_line(struct conf_entry *entry, struct draft *draft)
{
	struct slice rest = slice_str(entry->value);
	struct slice limit = conf_next_word(&rest);

	(void)slice_cut(&limit, '=');
	if (slice_has_suffix(limit, SLICE_LIT("%")))
		add_threshold(entry, slice_cut(&limit, '%'),
			      entry->value[0] == '-', draft);
}

/* 2.4: a section `warning NAME` */
static void convert_warning_section(struct conf_entry *warning,
				    struct draft *draft)
{
	const char *percent =
		conf_take(warning,
			  "quota_storage_percentage storage_percentage "
			  "quota_message_percentage message_percentage",
			  "");
	const char *when =
		conf_take(warning, "threshold quota_warning_threshold", "");

	(void)conf_take(warning, "resource quota_warning_resource", NULL);
	add_threshold(warning, slice_str(percent), strcmp(when, "under") == 0,
		      draft);
	CONF_FOREACH (entry, warning)
		if (conf_is_section(entry, "execute"))
			dismiss(entry, "Murder writes the warning itself");
}

/* ---- spam training ---- */

static bool is_training(const char *folder, const struct conf_entry *script)
{
	const char *slash = script ? strrchr(script->value, '/') : NULL;

	return slash &&
	       (contains(folder, "junk") || contains(folder, "spam")) &&
	       (contains(slash, "spam") || contains(slash, "ham"));
}

static void add_training(const char *causes, struct draft *draft)
{
	draft_set(draft, "rspamd.url", SLICE_LIT("http://127.0.0.1:11334"));
	draft_step(draft,
		   "rspamd.url is a guess: take the address and the password "
		   "from the old training scripts. If they also add fuzzy "
		   "hashes or train another filter, see docs/events.md.");
	if (contains(causes, "append"))
		draft_step(draft,
			   "Tell users to move spam into Junk: uploading it "
			   "with APPEND does not train rspamd.");
}

/* 2.3: imapsieve_mailboxN_name and its companions */
static void convert_rule(const struct conf_entry *plugin, unsigned number,
			 struct draft *draft)
{
	enum {
		NAME,
		FROM,
		CAUSES,
		BEFORE,
		AFTER,
		FIELDS
	};
	static const char *const keys[FIELDS] = { "name", "from", "causes",
						  "before", "after" };
	struct conf_entry *fields[FIELDS];
	struct conf_entry *script;
	const char *causes;

	for (unsigned i = 0; i < FIELDS; i++)
		fields[i] =
			conf_find(plugin, arena_printf(&draft->arena,
						       "imapsieve_mailbox%u_%s",
						       number, keys[i]));
	script = fields[BEFORE] ? fields[BEFORE] : fields[AFTER];
	causes = fields[CAUSES] ? fields[CAUSES]->value : "copy append";
	if (!fields[NAME] || !contains(causes, "copy") ||
	    !(is_training(fields[NAME]->value, script) ||
	      (fields[FROM] && is_training(fields[FROM]->value, script))))
		return;
	for (unsigned i = 0; i < FIELDS; i++)
		if (fields[i] && (i < BEFORE || fields[i] == script))
			fields[i]->mapped = true;
	add_training(causes, draft);
}

/* 2.4: a script in `mailbox Junk` or `imapsieve_from Junk` */
static void convert_folder_script(struct conf_entry *script,
				  struct draft *draft)
{
	const struct conf_entry *causes = conf_find(script, "cause");

	if (!causes || !contains(causes->value, "copy") ||
	    !is_training(script->parent->value, conf_find(script, "path")))
		return;
	script->parent->mapped = script->mapped = true;
	CONF_FOREACH (entry, script)
		entry->mapped = true;
	add_training(causes->value, draft);
}

/* Recursion is bounded by CONF_DEPTH_MAX. */
static void convert_section(const struct conf_entry *section,
			    struct draft *draft)
{
	for (unsigned n = 1;
	     n <= RULES_MAX && conf_is_section(section, "plugin"); n++)
		convert_rule(section, n, draft);
	CONF_FOREACH (entry, section) {
		if (conf_is_section(entry, "warning quota_warning"))
			convert_warning_section(entry, draft);
		else if (slice_has_prefix(slice_str(entry->key),
					  SLICE_LIT("quota_warning")))
			convert_warning_line(entry, draft);
		else if (conf_is_section(entry, "sieve_script") &&
			 conf_is_section(section, "mailbox imapsieve_from"))
			convert_folder_script(entry, draft);
		else if (conf_is_section(entry,
					 "plugin protocol quota namespace "
					 "mailbox imapsieve_from"))
			convert_section(entry, draft);
	}
}

void convert_dovecot_mail_flow(struct conf *conf, struct draft *draft)
{
	static const char *const training[] = { "sieve_plugins",
						"sieve_pipe_bin_dir",
						"sieve_execute_bin_dir" };
	const struct conf_entry *quota =
		convert_delivery_find(&conf->top, "quota");

	convert_section(&conf->top, draft);
	for (size_t i = 0;
	     i < ARRAY_LEN(training) && draft_find(draft, "rspamd.url"); i++)
		dismiss(convert_delivery_find(&conf->top, training[i]),
			"rspamd.url needs no scripts or programs");
	CONF_FOREACH (entry, &conf->top)
		if (conf_is_section(entry, "service") &&
		    strcmp(entry->value, "quota-warning") == 0 &&
		    draft_find(draft, "quota.warn_at"))
			dismiss(entry, "Murder writes the warning itself");
	if (quota && contains(quota->value, "proxy:"))
		draft_step(
			draft,
			"If a panel shows the usage from Dovecot's quota "
			"table, fill that from `murderctl quota list --json`.");
}
