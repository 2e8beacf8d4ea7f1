/*
 * One run of a user's scripts (user_run.h), and the answers to what they ask.
 */
#include "server/sieve/user_run.h"

#include <time.h>

#include "cluster/directory/roster.h"
#include "node/core/cluster_clock.h"
#include "node/core/user_names.h"
#include "server/sieve/folders.h"
#include "server/sieve/script_cache.h"
#include "server/sieve/sieve_service.h"

#define ADDRESSES_MAX 256 /* of a user, that vacation recognises */

/* A brief run has a small message, and scripts that look nothing up. */
#define BRIEF_TEXT_MAX (128 * 1024)
#define BRIEF_NEEDS (SIEVE_NEEDS_DUPLICATE | SIEVE_NEEDS_ADDRESSES)

struct running {
	struct user_run *run;
	const struct sieve_site *site;
	struct folders folders;
};

/* ---- the host ---- */

static enum err read_message(void *arg, struct slice *message_r)
{
	const struct running *r = arg;

	*message_r = r->run->message.header;
	return ERR_NONE;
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

	folders.arena = &arena;
	if (mailbox.len == 0)
		*exists_r = !folders_find_use(&folders, use, &folder);
	else
		*exists_r = !folders_find(&folders, mailbox, &folder) &&
			    (use.len == 0 || (folder.mailbox.special_use &
					      folders_use_bit(use)) != 0);
	arena_fini(&arena);
	return ERR_NONE;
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

static const struct sieve_host host = {
	.read_message = read_message,
	.include = include,
	.mailbox_exists = mailbox_exists,
	.special_use_exists = special_use_exists,
	.duplicate = duplicate,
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

	if (slice_find(name, '@') < name.len)
		return name;
	while (slice_find(domain, '@') < domain.len)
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

/* The user's name and aliases. A catch-all is not an address. */
static void add_addresses(struct user_run *run, struct sieve_env *env)
{
	struct slice *addresses =
		arena_zalloc(&run->arena, ADDRESSES_MAX, sizeof(*addresses));
	struct directory_walk walk;
	struct roster_entry entry;
	size_t count = 0;

	addresses[count++] = user_run_address(run, &run->arena);
	roster_walk_user(&walk, run->txn, ROSTER_ALIAS, run->user);
	while (count < ADDRESSES_MAX && roster_next(&walk, &entry))
		if (!slice_has_prefix(entry.name, SLICE_LIT("@")))
			addresses[count++] = with_domain(
				run, arena_slice(&run->arena, entry.name),
				&run->arena);
	directory_walk_end(&walk);
	env->addresses = addresses;
	env->address_count = count;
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

/* ---- the run ---- */

/* A reference; NULL if there is no active script, or it does not compile. */
static enum err own_script(struct user_run *run, struct sieve_script **script_r)
{
	struct script_cache *cache = sieve_service_of(run->node)->cache;
	struct script stored;

	*script_r = run->script ? sieve_script_ref(run->script) : NULL;
	if (*script_r || !script_find_active(run->txn, run->user_id, &stored))
		return ERR_NONE;
	if (run->brief) {
		*script_r = script_cache_find(cache, &stored);
		return *script_r ? ERR_NONE : ERR_BUSY;
	}
	if (script_cache_get(cache, &stored, script_r, &run->broken_error)) {
		run->broken = arena_slice(&run->arena, stored.name);
		*script_r = NULL;
	}
	return ERR_NONE;
}

enum err user_run(struct user_run *run)
{
	const struct settings *settings = run->node->settings;
	struct sieve_script *chain[2 * SITE_CHAIN_MAX + 1];
	struct sieve_script *own;
	struct running r = {
		.run = run,
		.site = sieve_service_of(run->node)->site,
		.folders = { settings, run->txn, run->user, NULL },
	};
	struct sieve_env env = {
		.host = &host,
		.arg = &r,
		.now = user_run_now(run->node),
		.default_mailbox = default_name(run),
		.separators = slice_of(&settings->detail_separator, 1),
		.redirects_max = settings->sieve.max_redirects,
		.work_trial = run->brief ? SIEVE_WORK_BRIEF : 0,
	};
	unsigned needs = 0;
	size_t count = 0;
	enum err err = own_script(run, &own);

	for (size_t i = 0; i < r.site->before.count; i++)
		chain[count++] = r.site->before.at[i].script;
	if (own)
		chain[count++] = own;
	for (size_t i = 0; i < r.site->after.count; i++)
		chain[count++] = r.site->after.at[i].script;
	for (size_t i = 0; i < count; i++)
		needs |= sieve_script_needs(chain[i]);
	if (run->brief && ((needs & ~(unsigned)BRIEF_NEEDS) != 0 ||
			   run->message.header.len > BRIEF_TEXT_MAX))
		err = ERR_BUSY;
	if (!err && (needs & (SIEVE_NEEDS_ADDRESSES | SIEVE_NEEDS_INCLUDE)))
		add_addresses(run, &env);
	if (!err)
		err = sieve_run(chain, count, &run->message, &env,
				&run->result);
	sieve_script_unref(&own);
	return store_txn_error(run->txn) ? ERR_UNAVAILABLE : err;
}

void user_run_fini(struct user_run *run)
{
	sieve_result_fini(&run->result);
	arena_fini(&run->arena);
	run->result = (struct sieve_result){ 0 };
	run->assumed = NULL;
	run->assumed_count = 0;
	run->broken = SLICE_NONE;
}
