/*
 * keep, fileinto, redirect and reject, and how they combine (RFC 5228 section
 * 2.10, RFC 5429 section 2.4).
 *
 * A keep is not added to the actions until the sequence ends, because a keep
 * in a script that is not the last only passes the message on.
 */
#include "sieve/run.h"
#include "sieve/text.h"

bool sieve_stage_has(const struct sieve_run *run, enum sieve_action_kind kind)
{
	for (size_t i = run->stage.first_action; i < sieve_action_count(run);
	     i++) {
		if (sieve_action_at(run, i)->kind == kind)
			return true;
	}
	return false;
}

size_t sieve_actions_of_kind(const struct sieve_run *run,
			     enum sieve_action_kind kind)
{
	size_t count = 0;

	for (size_t i = 0; i < sieve_action_count(run); i++)
		count += sieve_action_at(run, i)->kind == kind;
	return count;
}

static struct sieve_action action_here(struct sieve_run *run,
				       enum sieve_action_kind kind)
{
	struct slice name = run->frame->script->name;

	sieve_spend(run, SIEVE_RETAIN_WORK *
				 (name.len + sizeof(struct sieve_action)));
	return (struct sieve_action){ .kind = kind,
				      .script = sieve_retain(run, name),
				      .header = sieve_edited_header(run),
				      .line = run->line };
}

struct sieve_action *sieve_action_add(struct sieve_run *run,
				      enum sieve_action_kind kind)
{
	struct sieve_action action = action_here(run, kind);

	if (sieve_action_count(run) == SIEVE_ACTIONS_MAX)
		sieve_fail(run, "more than %d actions for one message",
			   SIEVE_ACTIONS_MAX);
	if (!sieve_running(run))
		return NULL;
	buf_add(&run->actions, &action, sizeof(action));
	return sieve_action_at(run, sieve_action_count(run) - 1);
}

/* Begins an action that delivers the message. */
static bool begin_delivery(struct sieve_run *run, const struct sieve_node *node)
{
	if (run->stage.rejected)
		sieve_fail(run, "%s cannot be combined with reject",
			   sieve_ops[node->op].name);
	if (!sieve_has(node, SIEVE_TAG_COPY))
		run->stage.keep_cancelled = true;
	return sieve_running(run);
}

/* keep and fileinto */

static struct slice target(const struct sieve_run *run,
			   const struct sieve_store *store)
{
	struct slice name =
		store->keep ? run->env->default_mailbox : store->mailbox;

	if (name.len == 0 || slice_eq_nocase(name, SLICE_LIT("INBOX")))
		return SLICE_LIT("INBOX");
	return name;
}

/* The fileinto that has the same target, or NULL. */
static struct sieve_action *find_store(const struct sieve_run *run,
				       const struct sieve_store *store)
{
	for (size_t i = 0; i < sieve_action_count(run); i++) {
		struct sieve_action *action = sieve_action_at(run, i);

		if (action->kind == SIEVE_STORE &&
		    slice_eq(target(run, &action->store), target(run, store)) &&
		    slice_eq_nocase(action->store.special_use,
				    store->special_use))
			return action;
	}
	return NULL;
}

/* RFC 5232 section 3: of two actions with one target, the last flags win. */
static void take_flags(struct sieve_store *store,
		       const struct sieve_store *later)
{
	store->flags = later->flags;
	store->flag_count = later->flag_count;
	store->left_out = later->left_out;
}

static void file_into(struct sieve_run *run, const struct sieve_node *node,
		      struct sieve_store store)
{
	struct sieve_stage *stage = &run->stage;

	store.mailbox = sieve_expand(run, node->args[0].items);
	store.special_use =
		sieve_expand_option(run, node, SIEVE_TAG_SPECIALUSE);
	store.create = sieve_has(node, SIEVE_TAG_CREATE);
	store.own_only = run->doubtful;
	if (!sieve_mailbox_name_valid(store.mailbox))
		sieve_fail(run,
			   "fileinto: \"%.*s\" is not a valid mailbox name",
			   SIEVE_QUOTE(store.mailbox));
	if (store.special_use.data != NULL &&
	    !sieve_special_use_valid(store.special_use))
		sieve_fail(run,
			   "fileinto: \"%.*s\" is not a special-use attribute",
			   SIEVE_QUOTE(store.special_use));
	if (!sieve_spend(run, SIEVE_RETAIN_WORK * (store.mailbox.len +
						   store.special_use.len)))
		return;
	if (stage->kept && store.special_use.len == 0 &&
	    slice_eq(target(run, &stage->keep.store), target(run, &store)))
		take_flags(&stage->keep.store, &store);

	struct sieve_action *action = find_store(run, &store);

	if (action == NULL) {
		store.mailbox = sieve_retain(run, store.mailbox);
		store.special_use = sieve_retain(run, store.special_use);
		action = sieve_action_add(run, SIEVE_STORE);
		if (action != NULL)
			action->store = store;
	} else if (action >= sieve_action_at(run, stage->first_action)) {
		/* What an earlier script has filed stays as it is. */
		take_flags(&action->store, &store);
		action->store.create |= store.create;
	}
}

void sieve_store(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_stage *stage = &run->stage;
	struct sieve_store store = { .keep = node->op == SIEVE_OP_KEEP };

	if (!begin_delivery(run, node))
		return;
	sieve_store_flags(run, node, &store);
	if (!store.keep) {
		file_into(run, node, store);
		return;
	}
	if (!stage->kept) {
		stage->kept = true;
		stage->keep = action_here(run, SIEVE_STORE);
		stage->keep_position = sieve_action_count(run);
	}
	stage->keep.store = store;
}

void sieve_final_keep(struct sieve_run *run)
{
	struct sieve_stage *stage = &run->stage;

	if (!stage->kept) {
		stage->keep = (struct sieve_action){ .kind = SIEVE_STORE,
						     .header = run->retained,
						     .store.keep = true };
		stage->keep_position = sieve_action_count(run);
		sieve_store_flags(run, NULL, &stage->keep.store);
	}

	struct sieve_action *same = find_store(run, &stage->keep.store);
	size_t after = sieve_action_count(run) - stage->keep_position;

	if (same != NULL) {
		if (stage->kept)
			take_flags(&same->store, &stage->keep.store);
		return;
	}
	buf_add(&run->actions, &stage->keep, sizeof(stage->keep));

	struct sieve_action *place = sieve_action_at(run, stage->keep_position);

	memmove(place + 1, place, after * sizeof(*place));
	*place = stage->keep;
}

/* redirect */

/* Domains ignore case; local parts may not. */
static bool same_address(struct slice a, struct slice b)
{
	struct slice a_domain;
	struct slice b_domain;

	a = sieve_address_split(a, &a_domain);
	b = sieve_address_split(b, &b_domain);
	return slice_eq(a, b) && slice_eq_nocase(a_domain, b_domain);
}

void sieve_redirect(struct sieve_run *run, const struct sieve_node *node)
{
	struct slice given = sieve_expand(run, node->args[0].items);
	struct slice address;

	if (run->doubtful)
		return;
	if (!sieve_address_parse(given, &run->scratch, &address))
		sieve_fail(run, "redirect: \"%.*s\" is not a valid address",
			   SIEVE_QUOTE(given));
	if (!sieve_spend(run, SIEVE_RETAIN_WORK * given.len) ||
	    !begin_delivery(run, node))
		return;
	for (size_t i = 0; i < sieve_action_count(run); i++) {
		const struct sieve_action *other = sieve_action_at(run, i);

		if (other->kind == SIEVE_REDIRECT &&
		    same_address(other->redirect.address, address))
			return;
	}
	if (run->env->redirects_max == 0)
		sieve_fail(run, "redirect is not allowed on this server");
	if (sieve_actions_of_kind(run, SIEVE_REDIRECT) >=
	    run->env->redirects_max)
		sieve_fail(run, "more than %u redirects for one message",
			   run->env->redirects_max);

	struct sieve_action *action = sieve_action_add(run, SIEVE_REDIRECT);

	if (action != NULL)
		action->redirect.address = sieve_retain(run, address);
}

/* reject and ereject */

void sieve_reject(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_stage *stage = &run->stage;
	const char *name = sieve_ops[node->op].name;
	struct slice reason = sieve_expand(run, node->args[0].items);

	if (run->doubtful || stage->skipped)
		return;
	if (stage->rejected)
		sieve_fail(run, "%s: the message is already rejected", name);
	if (stage->vacation)
		sieve_fail(run, "%s cannot be combined with vacation", name);
	if (stage->kept || sieve_stage_has(run, SIEVE_STORE) ||
	    sieve_stage_has(run, SIEVE_REDIRECT))
		sieve_fail(
			run,
			"%s cannot be combined with keep, fileinto or redirect",
			name);

	struct sieve_action *action = sieve_action_add(run, SIEVE_REJECT);

	if (action == NULL)
		return;
	action->reject = (struct sieve_reject){ sieve_retain(run, reason),
						node->op == SIEVE_OP_EREJECT };
	stage->rejected = true;
	stage->keep_cancelled = true;
}
