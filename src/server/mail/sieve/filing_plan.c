/*
 * Finds the next step of a filing (filing.h). Names are resolved again for each
 * step, because folders may have been created, deleted or moved since the last.
 */
#include "base/pack.h"
#include "node/core/cluster_clock.h"
#include "node/settings/inheritance.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/mail_save.h"
#include "server/mail/sieve/filing.h"
#include "server/mail/sieve/folders.h"

/* A copy, while flags are added to it. */
struct copy {
	struct mailgroup_filed filed;
	struct slice *keywords;
	uint32_t group;
};

struct planning {
	struct filing *filing;
	struct folders folders;
	struct directory_mailbox mailbox; /* the default one */
	struct slice header;              /* of HOME */
	struct copy copies[MAILGROUP_OUTCOME_COPIES_MAX];
	size_t copy_count;
	struct mailgroup_send *sends;
	size_t send_count;
	bool misses;   /* a folder cannot be used, so the message is kept */
	bool is_stale; /* the scripts have seen such a folder */

	/* The first action that needs a step of its own. */
	enum filing_step step; /* CREATE, SHARED; or HOME: none does */
	size_t action;
	struct copy shared;
	struct mailgroup_send redirect;
};

/* ---- flags ---- */

static const struct {
	const char *name;
	uint8_t flag;
} system_flags[] = {
	{ "\\Seen", MAILGROUP_SEEN },
	{ "\\Answered", MAILGROUP_ANSWERED },
	{ "\\Flagged", MAILGROUP_FLAGGED },
	{ "\\Deleted", MAILGROUP_DELETED },
	{ "\\Draft", MAILGROUP_DRAFT },
};

static void add_keyword(struct planning *p, struct copy *copy,
			struct slice name)
{
	struct mailgroup_keyword_list *list = &copy->filed.keywords;

	for (size_t i = 0; i < list->count; i++)
		if (slice_eq_nocase(list->names[i], name))
			return;
	if (name.len > MAILGROUP_KEYWORD_NAME_MAX ||
	    list->count == MAILGROUP_KEYWORDS_MAX) {
		if (!p->filing->lost_keyword)
			mail_save_log_lost_keyword(p->filing->run.user, name);
		p->filing->lost_keyword = true;
		return;
	}
	if (!copy->keywords)
		copy->keywords = arena_zalloc(
			p->folders.arena, MAILGROUP_KEYWORDS_MAX, sizeof(name));
	list->names = copy->keywords;
	copy->keywords[list->count++] = name;
}

/* Flags that cannot be stored are ignored (RFC 5232 section 5). */
static void add_flags(struct planning *p, struct copy *copy,
		      const struct sieve_store *store, struct permit permit)
{
	uint8_t allowed = mail_flags_allowed(&permit);

	for (size_t i = 0; i < store->flag_count; i++) {
		struct slice name = store->flags[i];

		for (size_t j = 0; j < ARRAY_LEN(system_flags); j++)
			if (slice_eq(name, slice_str(system_flags[j].name)))
				copy->filed.flags |=
					system_flags[j].flag & allowed;
		if (permit_allows(&permit, ACTION_WRITE) &&
		    !slice_has_prefix(name, SLICE_LIT("\\")))
			add_keyword(p, copy, name);
	}
}

/* ---- copies ---- */

/* Each mailbox gets one copy, however many actions name it. */
static struct copy *own_copy(struct planning *p, uint64_t mailbox,
			     size_t action)
{
	struct copy *copy = p->copies;

	while (copy < p->copies + p->copy_count &&
	       copy->filed.target.mailbox != mailbox)
		copy++;
	if (copy == p->copies + p->copy_count) {
		p->filing->copy_actions[p->copy_count++] = (uint8_t)action;
		copy->filed.target = p->filing->target;
		copy->filed.target.mailbox = mailbox;
	}
	return copy;
}

static void plan_shared(struct planning *p, size_t action,
			const struct folder *folder)
{
	p->step = FILING_SHARED;
	p->action = action;
	p->shared.group = folder->mailbox.group;
	p->shared.filed.target = mail_delivery_target(
		p->folders.settings, p->folders.txn, &folder->mailbox);
	add_flags(p, &p->shared, &p->filing->run.result.actions[action].store,
		  folder->permit);
}

static void plan_create(struct planning *p, size_t action,
			const struct folder *folder, struct slice use)
{
	struct filing *filing = p->filing;

	p->step = FILING_CREATE;
	filing->create_action = (uint8_t)action;
	filing->create_name = folder->name;
	filing->create_privacy = inheritance_privacy(
		p->folders.settings, folder->name,
		names_is_owner(folder->name, filing->run.user)
			? INHERITANCE_SIDE_EFFECT
			: INHERITANCE_GUEST);
	filing->create_use = names_is_owner(folder->name, filing->run.user)
				     ? folders_use_bit(use)
				     : 0;
}

static bool fits_home(const struct planning *p, size_t action)
{
	return slice_eq(p->filing->run.result.actions[action].header,
			p->header);
}

static void plan_copy(struct planning *p, size_t action,
		      const struct folder *folder)
{
	struct filing *filing = p->filing;
	const struct sieve_store *store =
		&filing->run.result.actions[action].store;
	bool own = names_is_owner(folder->name, filing->run.user);

	if (own && fits_home(p, action))
		add_flags(p, own_copy(p, folder->mailbox.id, action), store,
			  folder->permit);
	else if (!own && store->own_only)
		filing_fail(filing, action,
			    "the folder \"%.*s\" is not the user's, and an "
			    "earlier rule was skipped",
			    SLICE_FMT(store->mailbox));
	else if (p->step == FILING_HOME)
		plan_shared(p, action, folder);
}

/*
 * A new folder outside the user's tree is as open as its parent, and may
 * replace a restricted one. The script must therefore ask for it.
 */
static bool wants_create(const struct planning *p,
			 const struct sieve_store *store,
			 const struct folder *folder)
{
	return store->create ||
	       (p->folders.settings->sieve.create_folders &&
		names_is_owner(folder->name, p->filing->run.user));
}

/* A hidden folder is not found, and yet takes the name. */
static bool is_free(const struct planning *p, struct slice name)
{
	struct directory_mailbox hidden;

	return !directory_mailbox_find(p->folders.txn, name, &hidden);
}

static void plan_fileinto(struct planning *p, size_t action,
			  const struct sieve_store *store)
{
	struct filing *filing = p->filing;
	struct folder folder;
	enum err err =
		folders_find_use(&p->folders, store->special_use, &folder);
	bool use_is_free = err == ERR_NOTFOUND, creates;

	if (err && err != ERR_UNAVAILABLE)
		err = folders_find(&p->folders, store->mailbox, &folder);
	creates = err == ERR_NOTFOUND && wants_create(p, store, &folder) &&
		  (filing->creates[action] == 0 || is_free(p, folder.name));
	if (creates)
		err = folders_may_create(&p->folders, &folder);
	if (creates && !err) {
		if (filing->creates[action] == FILING_CREATES_MAX)
			filing_end(filing, ERR_BUSY);
		else if (p->step == FILING_HOME)
			plan_create(p, action, &folder,
				    use_is_free ? store->special_use
						: SLICE_NONE);
	} else if (err == ERR_UNAVAILABLE) {
		filing_end(filing, err);
	} else if (err) {
		filing_miss(filing, action, folder.why);
		p->misses = true;
		p->is_stale |= (filing->seen >> action & 1) != 0;
	} else {
		plan_copy(p, action, &folder);
	}
}

static void plan_send(struct planning *p, size_t action)
{
	struct filing *filing = p->filing;
	struct mailgroup_send send;

	if (!filing_prepare_send(filing, p->folders.txn, action, &send))
		return;
	if (send.mail.kind != OUTBOX_REDIRECT || fits_home(p, action)) {
		p->sends[p->send_count] = send;
		filing->send_actions[p->send_count++] = (uint8_t)action;
	} else if (p->step == FILING_HOME) {
		p->step = FILING_SHARED;
		p->action = action;
		p->redirect = send;
	}
}

/* A command has one body. HOME takes that of "keep", or the last. */
static struct slice home_header(const struct sieve_result *result)
{
	struct slice header = SLICE_NONE;

	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		if (sieve_delivers(action))
			header = action->header;
		if (action->kind == SIEVE_STORE && action->store.keep)
			break;
	}
	return header;
}

static void plan_actions(struct planning *p)
{
	struct filing *filing = p->filing;
	const struct sieve_result *result = &filing->run.result;

	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		if (((filing->failed | filing->stored | filing->sent) >> i &
		     1) != 0)
			continue;
		if (action->kind == SIEVE_STORE && action->store.keep)
			add_flags(p, own_copy(p, p->mailbox.id, i),
				  &action->store,
				  folders_permit(&p->folders, &p->mailbox));
		else if (action->kind == SIEVE_STORE)
			plan_fileinto(p, i, &action->store);
		else
			plan_send(p, i);
	}
	if (filing->falls_back || p->misses || !filing->has_scripts)
		(void)own_copy(p, p->mailbox.id, FILING_FALLBACK);
}

/* ---- outcomes ---- */

static void set_copies(struct planning *p, const struct copy *copies,
		       size_t count)
{
	struct mailgroup_filed *filed =
		arena_zalloc(p->folders.arena, count + 1, sizeof(*filed));

	for (size_t i = 0; i < count; i++) {
		uint8_t action = p->filing->copy_actions[i];

		filed[i] = copies[i].filed;
		if ((p->filing->without_keywords >> action & 1) != 0)
			filed[i].keywords.count = 0;
	}
	p->filing->outcome.copies = filed;
	p->filing->outcome.copy_count = count;
}

static void shared_outcome(struct planning *p)
{
	struct filing *filing = p->filing;
	struct mailgroup_outcome *outcome = &filing->outcome;
	uint64_t mailbox = p->shared.filed.target.mailbox;
	struct buf text = { 0 };

	buf_add_slice(&text, sha256_slice(&filing->key));
	pack_u64(&text, mailbox);
	*outcome = (struct mailgroup_outcome){
		.mailbox = mailbox,
		.owner = { .id = filing->run.user_id, .inbox = mailbox },
	};
	sha256(buf_slice(&text), &outcome->key);
	buf_fini(&text);
	filing->copy_actions[0] = (uint8_t)p->action;
	set_copies(p, &p->shared, 1);
	filing->group = p->shared.group;
}

static void redirect_outcome(struct planning *p)
{
	struct filing *filing = p->filing;
	struct buf text = { 0 };

	buf_add_slice(&text, sha256_slice(&filing->key));
	pack_bytes(&text, SLICE_LIT("redirect"));
	pack_bytes(&text, p->redirect.mail.recipient);
	sha256(buf_slice(&text), &filing->outcome.key);
	buf_fini(&text);
	p->sends[0] = p->redirect;
	filing->send_actions[0] = (uint8_t)p->action;
	filing->outcome.sends = p->sends;
	filing->outcome.send_count = 1;
	filing->outcome.assumed_count = 0;
}

static void home_outcome(struct planning *p)
{
	struct filing *filing = p->filing;
	struct mailgroup_outcome *outcome = &filing->outcome;
	const struct sieve_result *result = &filing->run.result;
	struct mailgroup_tracked *tracked =
		arena_zalloc(p->folders.arena, result->duplicate_count + 1,
			     sizeof(*tracked));

	for (size_t i = 0; i < result->duplicate_count; i++)
		tracked[i] = (struct mailgroup_tracked){
			result->duplicates[i].key, result->duplicates[i].seconds
		};
	outcome->tracked = tracked;
	outcome->tracked_count = result->duplicate_count;
	/* A record from the future would discard mail until that date. */
	if (outcome->tracked_count > 0 &&
	    node_time_has_jumped(filing->run.node))
		outcome->tracked_count = 0;
	outcome->sends = p->sends;
	outcome->send_count = p->send_count;
	/* What cannot be sent is otherwise returned to the INBOX. */
	outcome->has_copy = filing->stored != 0 || filing->forward_to.len > 0;
	set_copies(p, p->copies, p->copy_count);
}

/*
 * False: since RCPT, the default mailbox was deleted or has gone to another
 * tree, or its user was renamed.
 */
static bool begin_outcome(struct planning *p)
{
	struct filing *filing = p->filing;
	const struct user_run *run = &filing->run;
	struct directory_mailbox inbox;

	if (filing->target.mailbox == OUTBOX_MAILBOX)
		p->mailbox =
			(struct directory_mailbox){ .id = OUTBOX_MAILBOX,
						    .group = filing->group };
	else if (!directory_mailbox_find_id(
			 p->folders.txn, filing->target.mailbox, &p->mailbox) ||
		 p->mailbox.root != filing->target.root)
		return false;
	inbox = p->mailbox;
	if (filing->has_scripts &&
	    (!names_is_owner(inbox.name, run->user) ||
	     (!names_is_root(inbox.name) &&
	      !directory_mailbox_find(p->folders.txn, names_root(inbox.name),
				      &inbox))))
		return false;
	filing->group = p->mailbox.group;
	filing->outcome = (struct mailgroup_outcome){
		.key = filing->has_scripts ? filing->home_key : filing->key,
		.mailbox = p->mailbox.id,
		.owner = { run->user_id, inbox.id, run->user },
		.assumed = run->assumed,
		.assumed_count = run->assumed_count,
	};
	return true;
}

void filing_plan(struct filing *filing, struct store_txn *txn)
{
	struct planning p = {
		.filing = filing,
		.folders = { filing->run.node->settings, txn, filing->run.user,
			     &filing->step_arena, &filing->run.uses_groups,
			     filing->run.user_id },
		.step = FILING_HOME,
		.header = home_header(&filing->run.result),
	};

	filing_forget_misses(filing);
	arena_clear(&filing->step_arena);
	filing->refusal = NULL;
	filing->header = SLICE_NONE;
	p.sends = arena_zalloc(&filing->step_arena,
			       filing->run.result.action_count + 1,
			       sizeof(*p.sends));
	if (!begin_outcome(&p))
		filing_end(filing, ERR_BUSY);
	else if (filing->forward_to.len > 0)
		filing_prepare_forward(filing, &p.sends[p.send_count++].mail);
	else
		plan_actions(&p);
	if (store_txn_error(txn))
		filing_end(filing, ERR_UNAVAILABLE);
	if (filing->step == FILING_DONE)
		return;
	/* Another run could not take back what is stored or sent already. */
	if (p.is_stale && (filing->stored | filing->sent) == 0) {
		filing_rerun(filing);
		return;
	}
	filing->step = p.step;
	if (filing_only_refuses(filing) ||
	    (p.step != FILING_HOME && !filing->checked)) {
		filing->step = FILING_CHECK;
		filing->outcome.check_only = true;
	} else if (p.step == FILING_SHARED) {
		const struct sieve_action *action =
			&filing->run.result.actions[p.action];

		filing->header = action->header;
		if (action->kind == SIEVE_REDIRECT)
			redirect_outcome(&p);
		else
			shared_outcome(&p);
	} else if (p.step == FILING_HOME) {
		filing->header = p.header;
		home_outcome(&p);
	}
}
