/*
 * The age at which a mailbox's mail expires (expire_rules.h). 0 means never.
 */
#include "server/mail/expiry/expire_rules.h"

#include "base/fault.h"
#include "base/text/unicode.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "cluster/plan/cluster_time.h"
#include "imap/list_match.h"
#include "node/settings/expire_settings.h"
#include "node/core/node_read.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"

/* A restart accepts a clock that is ahead by this much. */
#define MARGIN_MS TUNED(expiry_margin_ms, TIME_RESTART_MS)

/* The rules of one file. */
struct rule_set {
	const struct settings *settings;
	struct store_txn *txn;
	struct expire_rule {
		struct imap_pattern *pattern;
		bool is_shared; /* it begins with namespace.shared */
		uint64_t age_ms;
	} folders[SETTINGS_TEXTS_MAX];
	unsigned count;
};

static void rule_set_init(struct rule_set *rules,
			  const struct settings *settings,
			  struct store_txn *txn, struct arena *arena)
{
	const struct settings_texts *texts = &settings->expire.folders;
	struct buf composed = { 0 };

	*rules = (struct rule_set){ .settings = settings, .txn = txn };
	for (unsigned i = 0; i < texts->count; i++) {
		struct expire_rule *rule = &rules->folders[rules->count];
		struct slice pattern;

		buf_clear(&composed);
		if (!expire_parse_rule(slice_str(texts->at[i]), &pattern,
				       &rule->age_ms) ||
		    unicode_nfc(pattern, &composed))
			break; /* it may be an exception to the later ones */
		rule->pattern = imap_pattern_new(arena, SLICE_LIT(""),
						 buf_slice(&composed),
						 settings->separator);
		rule->is_shared = slice_eq(
			slice_cut(&pattern, (uint8_t)settings->separator),
			slice_str(settings->shared_prefix));
		rules->count++;
	}
	buf_fini(&composed);
}

/* Rules are the same for all domains, and have no "INBOX/" before a folder. */
static const struct expire_rule *find_rule(const struct rule_set *rules,
					   struct slice name)
{
	const struct expire_rule *found = NULL;
	struct namespace_view view;
	struct buf folder = { 0 };
	struct buf owner = { 0 };
	bool is_shared = !names_add_owner(name, &owner);

	user_names_view(rules->settings,
			is_shared ? SLICE_LIT("anyone") : buf_slice(&owner),
			&view);
	view.alternate = true;
	if (namespace_to_client(&view, is_shared ? names_local(name) : name,
				&folder))
		for (unsigned i = 0; !found && i < rules->count; i++)
			if (rules->folders[i].is_shared == is_shared &&
			    imap_pattern_match(rules->folders[i].pattern,
					       buf_slice(&folder)))
				found = &rules->folders[i];
	buf_fini(&folder);
	buf_fini(&owner);
	return found;
}

/*
 * A use by name depends on the folder that has it stored. If none has, the
 * INBOX shows when the last one has lost it.
 */
static uint64_t used_since_ms(const struct rule_set *rules,
			      const struct directory_mailbox *mailbox,
			      uint8_t uses)
{
	struct directory_mailbox other;
	struct directory_user user;
	struct buf owner = { 0 };
	uint64_t since_ms = 0;

	uses &= (uint8_t)~mailbox->special_use;
	if (uses == 0 || !names_add_owner(mailbox->name, &owner) ||
	    !directory_user_find(rules->txn, buf_slice(&owner), &user))
		uses = 0;
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if ((uses >> i & 1) &&
		    (directory_mailbox_find_id(rules->txn, user.special_use[i],
					       &other) ||
		     directory_mailbox_find(
			     rules->txn, names_root(mailbox->name), &other)) &&
		    other.named_ms > since_ms)
			since_ms = other.named_ms;
	buf_fini(&owner);
	return since_ms;
}

/* `since_ms_r` is set if the age has begun to apply through another folder. */
static uint64_t age_by_settings(const struct rule_set *rules,
				const struct directory_mailbox *mailbox,
				uint64_t *since_ms_r)
{
	static const uint8_t order[SETTINGS_FOLDERS] = {
		DIRECTORY_USE_SENT, DIRECTORY_USE_DRAFTS,  DIRECTORY_USE_TRASH,
		DIRECTORY_USE_JUNK, DIRECTORY_USE_ARCHIVE,
	};
	const struct expire_rule *rule = find_rule(rules, mailbox->name);
	const uint64_t *ages_ms = rules->settings->expire.use_ms;
	uint64_t longest_ms = 0;
	uint8_t uses;

	if (rule)
		return rule->age_ms;
	if (names_is_root(mailbox->name)) /* an INBOX, whatever a client says */
		return 0;
	uses = special_use_for_owner(rules->settings, rules->txn, mailbox);
	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		if (!(uses & order[i]))
			continue;
		if (ages_ms[i] == 0)
			return 0;
		if (ages_ms[i] > longest_ms)
			longest_ms = ages_ms[i];
	}
	*since_ms_r = used_since_ms(rules, mailbox, uses);
	return longest_ms;
}

static bool has_approval(struct store_txn *txn, uint64_t mailbox,
			 struct slice value)
{
	struct slice approved;

	return annotation_find(txn, mailbox, ANNOTATION_SHARED,
			       SLICE_LIT(EXPIRE_APPROVAL), &approved) &&
	       slice_eq(approved, value);
}

/* Only administrators have ever been able to write the server's entry. */
static bool is_approved(struct store_txn *txn, const struct annotation *entry)
{
	return entry->mailbox == ANNOTATION_SERVER ||
	       has_approval(txn, entry->mailbox, entry->value);
}

/*
 * False: there is no entry. A folder can change its owner, so only an entry of
 * the present owner or of an administrator (writer 0) gives an age.
 */
static bool read_entry(struct store_txn *txn, uint64_t mailbox, uint64_t owner,
		       uint64_t *age_ms_r)
{
	struct directory_walk walk;
	struct annotation entry;
	bool found;

	annotation_walk(&walk, txn, mailbox, ANNOTATION_SHARED,
			SLICE_LIT(EXPIRE_ENTRY));
	found = annotation_next(&walk, &entry) &&
		slice_eq(entry.name, SLICE_LIT(EXPIRE_ENTRY));
	if (!found || (entry.writer != 0 && entry.writer != owner) ||
	    !is_approved(txn, &entry) ||
	    !expire_parse_entry(entry.value, age_ms_r))
		*age_ms_r = 0;
	directory_walk_end(&walk);
	return found || has_approval(txn, mailbox, SLICE_LIT(EXPIRE_NEVER));
}

/* The nearest entry counts, up to that of the server. */
static uint64_t age_by_annotation(struct store_txn *txn, struct slice name)
{
	struct directory_mailbox mailbox;
	uint64_t age_ms;

	do {
		if (directory_mailbox_find(txn, name, &mailbox) &&
		    read_entry(txn, mailbox.id, mailbox.root, &age_ms))
			return age_ms;
	} while (names_parent(name, &name));
	(void)read_entry(txn, ANNOTATION_SERVER, 0, &age_ms);
	return age_ms;
}

static int64_t cutoff_of(const struct rule_set *rules,
			 const struct directory_mailbox *mailbox,
			 uint64_t now_ms)
{
	uint64_t since_ms = 0;
	uint64_t own_ms = 0;
	uint64_t age_ms;

	if (!directory_is_served(mailbox))
		return 0;
	age_ms = age_by_settings(rules, mailbox, &since_ms);
	if (rules->settings->expire.annotations)
		own_ms = age_by_annotation(rules->txn, mailbox->name);
	if (own_ms != 0 && (age_ms == 0 || own_ms < age_ms))
		age_ms = own_ms;
	now_ms = now_ms > MARGIN_MS ? now_ms - MARGIN_MS : 0;
	if (since_ms < mailbox->named_ms)
		since_ms = mailbox->named_ms;
	if (age_ms == 0 || age_ms > now_ms || since_ms > now_ms - age_ms)
		return 0;
	return (int64_t)((now_ms - age_ms) / 1000);
}

/* ---- the majority ---- */

void expire_rules_init(struct expire_rules *rules, const struct node *node,
		       bool is_background, struct store_txn *txn,
		       struct arena *arena)
{
	*rules = (struct expire_rules){ .is_background = is_background };
	majority_expiry(node, node->settings, txn, arena, &rules->votes);
	rules->sets =
		arena_zalloc(arena, rules->votes.count, sizeof(*rules->sets));
	for (unsigned i = 0; i < rules->votes.count; i++)
		rule_set_init(&rules->sets[i], rules->votes.at[i].settings, txn,
			      arena);
}

int64_t expire_rules_cutoff_s(struct expire_rules *rules,
			      const struct directory_mailbox *mailbox,
			      uint64_t now_ms)
{
	const struct expiry_votes *votes = &rules->votes;
	int64_t cutoffs_s[ARRAY_LEN(votes->at)] = { 0 };
	int64_t supported_s = 0;

	for (unsigned i = 0; i < votes->count; i++)
		if (!rules->is_background ||
		    votes->at[i].settings->expire.interval_ms != 0)
			cutoffs_s[i] =
				cutoff_of(&rules->sets[i], mailbox, now_ms);
	for (unsigned i = 0; i < votes->count; i++) {
		unsigned nodes = 0;

		for (unsigned k = 0; k < votes->count; k++)
			if (cutoffs_s[k] >= cutoffs_s[i])
				nodes += votes->at[k].nodes;
		if (nodes >= votes->needed && cutoffs_s[i] > supported_s)
			supported_s = cutoffs_s[i];
	}
	if (votes->own_is_needed && cutoffs_s[0] < supported_s)
		supported_s = cutoffs_s[0];
	rules->is_outvoted |= supported_s < cutoffs_s[0];
	return supported_s;
}

/*
 * The shortest interval of the nodes with rules; UINT64_MAX if they make no
 * passes, and 0 if they are no majority.
 */
static uint64_t others_interval_ms(const struct node *node)
{
	uint64_t shortest_ms = UINT64_MAX;
	struct expiry_votes votes;
	struct arena arena = { 0 };
	struct store_txn *txn;
	unsigned nodes = 0;

	if (!node_read_begin(node, 0, &txn))
		return 0;
	majority_expiry(node, node->settings, txn, &arena, &votes);
	store_end(&txn);
	for (unsigned i = 0; i < votes.count; i++) {
		const struct settings *settings = votes.at[i].settings;
		uint64_t interval_ms = settings->expire.interval_ms;

		if (!expire_is_on(settings))
			continue;
		nodes += votes.at[i].nodes;
		if (interval_ms != 0 && interval_ms < shortest_ms)
			shortest_ms = interval_ms;
	}
	arena_fini(&arena);
	return nodes >= votes.needed ? shortest_ms : 0;
}

bool expire_rules_exist(const struct node *node)
{
	return expire_is_on(node->settings) || others_interval_ms(node) != 0;
}

uint64_t expire_rules_interval_ms(const struct node *node)
{
	const struct settings *settings = node->settings;
	uint64_t interval_ms = settings->expire.interval_ms;

	if (interval_ms != 0 && !expire_is_on(settings))
		interval_ms = others_interval_ms(node);
	return interval_ms == UINT64_MAX ? 0 : interval_ms;
}
