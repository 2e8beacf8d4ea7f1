/*
 * One run of a user's scripts (user_run.h), and the answers to what they ask.
 */
#include "server/mail/sieve/user_run.h"

#include <stdio.h>
#include <time.h>

#include "cluster/directory/accounts/alias_link.h"
#include "cluster/access/access.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/accounts/roster.h"
#include "io/disk.h"
#include "io/sandbox/sandbox.h"
#include "node/core/cluster_clock.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/recipient.h"
#include "server/mail/sieve/away.h"
#include "server/mail/sieve/folders.h"
#include "server/mail/sieve/script_cache.h"
#include "server/mail/sieve/sieve_service.h"
#include "server/mail/sieve/user_file.h"
#include "sieve/job/job.h"
#include "store/bodies/body.h"

#define USER_SCRIPTS                                            \
	(SCRIPT_PLACES + 1) /* the attached ones and the active \
			     */

struct running {
	struct user_run *run;
	const struct sieve_site *site;
	struct folders folders;
};

/* ---- the host ---- */

static enum err read_message(void *arg, uint64_t offset, void *out, size_t len)
{
	const struct user_run *run = ((const struct running *)arg)->run;
	size_t got = 0;
	enum err err;

	if (run->file)
		return io_disk()->read(io_disk(), *run->file, offset, out, len)
			       ? ERR_UNAVAILABLE
			       : ERR_NONE;
	if (!run->body)
		return ERR_END;
	err = body_read(run->node->bodies, run->body, offset, out, len, &got);
	return err || got < len ? ERR_MISSING_BODY : ERR_NONE;
}

static enum err include(void *arg, struct slice name, bool global,
			struct sieve_script **script_r,
			struct sieve_error *error_r)
{
	const struct running *r = arg;
	const struct user_run *run = r->run;
	struct script stored;

	if (global) {
		struct sieve_script *script = sieve_site_global(r->site, name);

		*script_r = script ? sieve_script_ref(script) : NULL;
		return script ? ERR_NONE : ERR_NOTFOUND;
	}
	if (!script_find(run->txn, run->user_id, name, &stored))
		return ERR_NOTFOUND;
	return script_cache_get(sieve_service_of(run->node)->cache, &stored,
				script_r, error_r)
		       ? ERR_SYNTAX
		       : ERR_NONE;
}

static enum err special_use_exists(void *arg, struct slice mailbox,
				   struct slice use, bool *exists_r)
{
	struct folders folders = ((const struct running *)arg)->folders;
	struct arena arena = { 0 };
	struct folder folder;
	enum err err;

	((const struct running *)arg)->run->tests_folders = true;
	folders.arena = &arena;
	err = mailbox.len == 0 ? folders_find_use(&folders, use, &folder)
			       : folders_find(&folders, mailbox, &folder);
	*exists_r = !err && (mailbox.len == 0 || use.len == 0 ||
			     (special_use_of(folders.settings, folders.txn,
					     &folder.mailbox, folders.user) &
			      folders_use_bit(use)) != 0);
	arena_fini(&arena);
	/* A folder in quarantine comes back, so "false" would misfile mail. */
	return err == ERR_UNAVAILABLE ? err : ERR_NONE;
}

static enum err mailbox_exists(void *arg, struct slice mailbox, bool *exists_r)
{
	return special_use_exists(arg, mailbox, SLICE_NONE, exists_r);
}

static const struct mailgroup_assumed *
find_answer(const struct mailgroup_assumed *answers, size_t count,
	    const struct sha256 *key)
{
	for (size_t i = 0; i < count; i++)
		if (sha256_eq(&answers[i].key, key))
			return &answers[i];
	return NULL;
}

static enum err duplicate(void *arg, const struct sha256 *key, bool *seen_r)
{
	struct user_run *run = ((struct running *)arg)->run;
	const struct mailgroup_assumed *known =
		find_answer(run->known, run->known_count, key);

	*seen_r = known && known->seen;
	if (find_answer(run->assumed, run->assumed_count, key))
		return ERR_NONE;
	if (run->assumed_count == MAILGROUP_OUTCOME_IDS_MAX)
		return ERR_LIMIT;
	if (!run->assumed)
		run->assumed =
			arena_zalloc(&run->arena, MAILGROUP_OUTCOME_IDS_MAX,
				     sizeof(*run->assumed));
	run->assumed[run->assumed_count++] =
		(struct mailgroup_assumed){ *key, *seen_r };
	return ERR_NONE;
}

/* As in IMAP, annotations with other names are out of reach. */
static enum err metadata(void *arg, struct slice mailbox, struct slice name,
			 struct slice *value_r)
{
	const struct running *r = arg;
	bool own = slice_has_prefix(name, SLICE_LIT("/private/"));
	uint64_t id = ANNOTATION_SERVER;

	if ((!own && !slice_has_prefix(name, SLICE_LIT("/shared/"))) ||
	    name.len > ANNOTATION_NAME_MAX || slice_has(name, 0))
		return ERR_NOTFOUND;
	if (mailbox.len > 0) {
		enum err err =
			folders_find_annotated(&r->folders, mailbox, &id);

		r->run->tests_folders = true;
		if (err)
			return err;
	}
	return annotation_find(r->run->txn, id,
			       own ? r->run->user_id : ANNOTATION_SHARED, name,
			       value_r)
		       ? ERR_NONE
		       : ERR_NOTFOUND;
}

/* A script must not learn which names a separate domain has. */
static bool may_know(const struct user_run *run, struct slice address)
{
	const struct access access = {
		run->txn, run->user, user_names_default_domain(run->settings)
	};

	return slice_eq_nocase(address, run->message.recipient) ||
	       access_sees(&access, address);
}

static size_t name_length(void *arg, struct slice local, struct slice domain)
{
	const struct folders *folders = &((const struct running *)arg)->folders;
	struct recipient found;
	struct buf address = { 0 };
	size_t len = 0;

	if (slice_has(local, '@') || slice_has(domain, '@'))
		return 0;
	buf_add_slice(&address, local);
	if (domain.len > 0)
		buf_printf(&address, "@%.*s", SLICE_FMT(domain));
	if (recipient_find(folders->settings, folders->txn, buf_slice(&address),
			   &found) &&
	    may_know(((const struct running *)arg)->run, buf_slice(&address)))
		len = local.len - found.detail.len -
		      (found.detail.data != NULL);
	buf_fini(&address);
	return len;
}

static const struct sieve_host host = {
	.read = read_message,
	.include = include,
	.mailbox_exists = mailbox_exists,
	.special_use_exists = special_use_exists,
	.duplicate = duplicate,
	.metadata = metadata,
	.name_length = name_length,
};

/* ---- the environment ---- */

struct mail_date user_run_now(const struct node *node)
{
	time_t now = (time_t)(node_time_ms(node) / 1000);
	struct tm local;

	if (!localtime_r(&now, &local))
		local.tm_gmtoff = 0;
	return (struct mail_date){ now, (int32_t)(local.tm_gmtoff / 60) };
}

static struct slice with_domain(const struct user_run *run, struct slice name,
				struct arena *arena)
{
	const struct settings *settings = run->node->settings;
	struct slice domain = run->message.recipient;

	if (slice_has(name, '@'))
		return name;
	while (slice_has(domain, '@'))
		(void)slice_cut(&domain, '@');
	if (domain.len == run->message.recipient.len)
		domain = slice_str(settings->default_domain
					   ? settings->default_domain
					   : settings->hostname);
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(name),
				      SLICE_FMT(domain)));
}

struct slice user_run_address(const struct user_run *run, struct arena *arena)
{
	return with_domain(run, run->user, arena);
}

/* The user's name and aliases. A catch-all or a list is not one. */
static void add_addresses(struct user_run *run, struct sieve_env *env)
{
	struct slice address = user_run_address(run, &run->arena);
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf all = { 0 };

	buf_add(&all, &address, sizeof(address));
	roster_walk_user(&walk, run->txn, ROSTER_ALIAS, run->user);
	while (roster_next(&walk, &entry)) {
		if (slice_has_prefix(entry.name, SLICE_LIT("@")) ||
		    alias_is_list(run->txn, entry.name))
			continue;
		address = with_domain(run, arena_slice(&run->arena, entry.name),
				      &run->arena);
		buf_add(&all, &address, sizeof(address));
	}
	directory_walk_end(&walk);
	env->addresses = (void *)arena_dup(&run->arena, all.data, all.len);
	env->address_count = all.len / sizeof(address);
	buf_fini(&all);
}

static struct slice default_name(struct user_run *run)
{
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct slice name = SLICE_NONE;
	struct buf text = { 0 };

	user_names_view(run->node->settings, run->user, &view);
	if (directory_mailbox_find_id(run->txn, run->default_mailbox,
				      &mailbox) &&
	    namespace_to_client(&view, mailbox.name, &text))
		name = arena_slice(&run->arena, buf_slice(&text));
	buf_fini(&text);
	return name;
}

/* The part that is the same for all users. */
static struct sieve_env site_env(const struct node *node, struct running *r)
{
	const struct settings *settings = node->settings;

	return (struct sieve_env){
		.host = &host,
		.arg = r,
		.now = user_run_now(node),
		.separators = slice_of(&settings->detail_separator, 1),
		.redirects_max = settings->sieve.max_redirects,
		.hostname = slice_str(settings->hostname),
		.version = SLICE_LIT(PACKAGE_VERSION),
		.spam = sieve_site_scanner(&settings->sieve.spam),
		.virus = sieve_site_scanner(&settings->sieve.virus),
		.protected_headers = settings->sieve.protected_headers.at,
		.protected_count = settings->sieve.protected_headers.count,
	};
}

bool user_run_forecast(const struct node *node,
		       const struct sieve_script *script,
		       struct sieve_error *why_r)
{
	struct running r = { .site = sieve_service_of(node)->site };
	const struct sieve_env env = site_env(node, &r);

	return sieve_forecast(script, &env, node->settings->smtp.relay != NULL,
			      why_r);
}

/* ---- the run ---- */

/* These set a reference, or NULL if the script is absent or does not compile.
 */

static void compile(struct user_run *run, const struct script *stored,
		    struct sieve_script **script_r)
{
	struct script_cache *cache = sieve_service_of(run->node)->cache;
	struct sieve_error error;

	if (script_cache_get(cache, stored, script_r, &error)) {
		run->broken = arena_slice(&run->arena, stored->name);
		run->broken_error = error;
		*script_r = NULL;
	}
}

static void own_script(struct user_run *run, const struct sieve_site *site,
		       struct sieve_script **script_r)
{
	struct script stored;

	if (run->script)
		*script_r = sieve_script_ref(run->script);
	else if (script_find_active(run->txn, run->user_id, &stored))
		compile(run, &stored, script_r);
	else if (site->fallback.count > 0 && !run->only_stored)
		*script_r = sieve_script_ref(site->fallback.at->script);
}

/* A panel may write the domain in its other form. A twin keeps its own file. */
static enum err read_user_file(const struct user_run *run, const char *pattern,
			       struct buf *path, struct buf *text)
{
	struct slice domain = user_names_default_domain(run->node->settings);
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(run->user, SLICE_NONE, &other);
	enum err err =
		sieve_user_file_read(pattern, run->user, domain, path, text);
	struct directory_user user;

	for (size_t i = 1; err == ERR_NOTFOUND && i < forms.count; i++)
		if (user_names_resolve(run->node->settings, run->txn,
				       forms.at[i], &user) &&
		    user.id == run->user_id)
			err = sieve_user_file_read(pattern, forms.at[i], domain,
						   path, text);
	buf_fini(&other);
	return err;
}

static struct sieve_error file_error(enum err err)
{
	struct sieve_error error = {
		.line = 1,
		.text = "it has damaged text; save it as UTF-8",
	};

	if (err == ERR_TOO_BIG)
		(void)snprintf(error.text, sizeof(error.text),
			       "it is larger than %d bytes", SIEVE_SCRIPT_MAX);
	return error;
}

static enum err file_script(struct user_run *run, const char *pattern,
			    struct sieve_script **script_r)
{
	struct buf path = { 0 };
	struct buf text = { 0 };
	enum err err = read_user_file(run, pattern, &path, &text);
	struct script file = { .name = buf_slice(&path),
			       .text = buf_slice(&text) };

	if (err == ERR_TOO_BIG || err == ERR_SYNTAX) {
		run->broken = arena_slice(&run->arena, file.name);
		run->broken_error = file_error(err);
	} else if (!err) {
		sha256(file.text, &file.hash);
		compile(run, &file, script_r);
	}
	buf_fini(&path);
	buf_fini(&text);
	return err == ERR_UNAVAILABLE ? err : ERR_NONE;
}

/* A stored script takes the place of the file. */
static enum err attached_script(struct user_run *run, enum script_place place,
				struct sieve_script **script_r)
{
	const struct settings_sieve *sieve = &run->node->settings->sieve;
	bool is_before = place == SCRIPT_BEFORE;
	const char *pattern =
		is_before ? sieve->user_before : sieve->user_after;
	struct script stored;

	if (script_find_attached(run->txn, run->user_id,
				 script_place_name(place), &stored)) {
		/* The user may have a script called "before", too. */
		stored.name = slice_str(is_before ? "(before)" : "(after)");
		compile(run, &stored, script_r);
		return ERR_NONE;
	}
	if (!pattern || run->only_stored)
		return ERR_NONE;
	return file_script(run, pattern, script_r);
}

static enum err user_scripts(struct user_run *run,
			     const struct sieve_site *site,
			     struct sieve_script *scripts_r[USER_SCRIPTS])
{
	enum err err = attached_script(run, SCRIPT_BEFORE, &scripts_r[0]);

	if (!err)
		own_script(run, site, &scripts_r[1]);
	return err ? err : attached_script(run, SCRIPT_AFTER, &scripts_r[2]);
}

/* A reference; NULL if the user has no vacation reply (away.h). */
static void away_script(const struct user_run *run,
			struct sieve_script **script_r)
{
	struct script_cache *cache = sieve_service_of(run->node)->cache;
	const struct away away = away_of(run->txn, run->user_id);
	struct script made = { .name = SLICE_LIT("(vacation reply)") };
	struct sieve_error error;
	struct buf text = { 0 };

	*script_r = NULL;
	if (!away.enabled)
		return;
	away_add_script(&away, &text);
	made.text = buf_slice(&text);
	sha256(made.text, &made.hash);
	if (script_cache_get(cache, &made, script_r, &error))
		*script_r = NULL;
	buf_fini(&text);
}

static enum err run_job(struct user_run *run, struct sieve_script *const *chain,
			size_t count, const struct sieve_env *env)
{
	const char *field = run->node->settings->sieve.recipient_header;
	struct sieve_call sieve = { .scripts = chain,
				    .count = count,
				    .message = &run->message,
				    .env = env,
				    .result = &run->result };
	struct sandbox_call call = {
		.kind = &sieve_job,
		.result_max = SIEVE_JOB_RESULT_MAX,
		.more_cpu_ms = count * SANDBOX_CPU_MS,
		.subject.mailbox = run->default_mailbox,
		.answer = sieve_call_answer,
		.take = sieve_call_take,
		.arg = &sieve,
	};
	struct buf input = { 0 };
	enum err err;

	run->message.recipient_header = slice_str(field ? field : "");
	if (run->message_key != 0)
		call.subject.key =
			run->message_key + (run->only_site ? 0 : run->user_id);
	sieve_call_begin(&sieve, &input);
	call.input = buf_slice(&input);
	err = sandbox_run(&call);
	sieve_call_fini(&sieve);
	buf_fini(&input);
	return err;
}

/* Runs the scripts, and then the vacation reply. */
static enum err run_chain(const struct running *r,
			  struct sieve_script *const *chain, size_t count,
			  struct sieve_env *env)
{
	struct user_run *run = r->run;
	struct sieve_script *away = NULL;
	enum err err;

	if (!run->only_site)
		away_script(run, &away);
	env->epilogue = away;
	if (away && !env->addresses)
		add_addresses(run, env);
	err = run_job(run, chain, count, env);
	run->is_junk = !err && !away_is_wanted(&r->folders, &run->result);
	if (run->is_junk && run->result.epilogue_replies) {
		run->result.action_count--;
		run->result.epilogue_replies = false;
		run->result.no_reply =
			"the message was rejected, discarded or filed as junk";
	}
	sieve_script_unref(&away);
	return err;
}

static enum err run_once(struct user_run *run)
{
	const struct settings *settings = run->node->settings;
	struct sieve_script *chain[2 * SITE_CHAIN_MAX + USER_SCRIPTS];
	struct sieve_script *own[USER_SCRIPTS] = { 0 };
	struct running r = {
		.run = run,
		.site = sieve_service_of(run->node)->site,
		.folders = { settings, run->txn, run->user, NULL,
			     &run->uses_groups, run->user_id },
	};
	struct sieve_env env = site_env(run->node, &r);
	unsigned needs = 0;
	size_t count = 0;
	enum err err =
		run->only_site ? ERR_NONE : user_scripts(run, r.site, own);

	run->settings = settings;
	run->site = r.site;
	env.default_mailbox = default_name(run);
	for (size_t i = 0; !run->only_stored && i < r.site->before.count; i++)
		chain[count++] = r.site->before.at[i].script;
	for (size_t i = 0; i < USER_SCRIPTS; i++)
		if (own[i])
			chain[count++] = own[i];
	for (size_t i = 0;
	     !run->only_stored && !run->only_site && i < r.site->after.count;
	     i++)
		chain[count++] = r.site->after.at[i].script;
	for (size_t i = 0; i < count; i++)
		needs |= sieve_script_needs(chain[i]);
	if (!err && (needs & (SIEVE_NEEDS_ADDRESSES | SIEVE_NEEDS_INCLUDE)))
		add_addresses(run, &env);
	if (!err)
		err = run_chain(&r, chain, count, &env);
	for (size_t i = 0; i < USER_SCRIPTS; i++)
		sieve_script_unref(&own[i]);
	return store_txn_error(run->txn) ? ERR_UNAVAILABLE : err;
}

/* As after any failing script, what the earlier ones have done stands. */
enum err user_run(struct user_run *run)
{
	enum err err = run_once(run);

	if (err != ERR_CANNOT || run->only_stored ||
	    run->site->before.count == 0)
		return err;
	user_run_fini(run);
	run->only_site = true;
	err = run_once(run);
	if (!err && !run->result.failed) {
		run->result.failed = true;
		run->result.error = (struct sieve_error){ 0, USER_RUN_FAILED };
	}
	return err;
}

void user_run_fini(struct user_run *run)
{
	sieve_result_fini(&run->result);
	arena_fini(&run->arena);
	run->result = (struct sieve_result){ 0 };
	run->only_site = run->tests_folders = false;
	run->assumed = NULL;
	run->assumed_count = 0;
	run->broken = SLICE_NONE;
}
