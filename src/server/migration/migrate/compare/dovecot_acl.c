/*
 * Dovecot ranks the entries that match a user. The positive entry of the
 * highest rank grants, and the negative entry of the highest rank denies.
 * Entries of the global ACL file ("#bob") rank above all of the folder's own.
 *
 * Each identifier therefore gets the rights of a user whom only it matches, and
 * a negative entry for what the lower ranks would add.
 */
#include "server/migration/migrate/compare/dovecot_acl.h"

#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/accounts/user_lookup.h"

#define ANYONE SLICE_LIT("anyone")

enum rank {
	RANK_ANYONE = 1,
	RANK_AUTHENTICATED,
	RANK_GROUP,
	RANK_OWNER,
	RANK_USER,
	RANK_GROUP_OVERRIDE,
	RANK_GLOBAL, /* added to the others */
};

struct rule {
	struct acl_entry entry; /* with our identifier */
	unsigned rank;
};

struct rules {
	struct rule *at;
	size_t count;
	struct slice owner;
};

struct effect {
	uint32_t grants;
	uint32_t denies;
};

bool dovecot_acl_has_marks(const struct imap_acl_data *data)
{
	for (size_t i = 0; i < data->count; i++) {
		struct slice name = data->entries[i].identifier;

		(void)slice_cut_prefix(&name, SLICE_LIT("-"));
		if (slice_cut_prefix(&name, SLICE_LIT("#")) ||
		    slice_cut_prefix(&name, SLICE_LIT("!$")))
			return true;
	}
	return false;
}

static struct rule parse_rule(const struct imap_granted *given,
			      struct slice owner, struct slice default_domain,
			      struct arena *arena)
{
	struct rule rule = { .entry.rights =
				     source_acl_rights(given->rights, true) };
	struct slice name = given->identifier;
	bool overrides;

	rule.entry.negative = slice_cut_prefix(&name, SLICE_LIT("-"));
	rule.rank = slice_cut_prefix(&name, SLICE_LIT("#")) ? RANK_GLOBAL : 0;
	overrides = slice_cut_prefix(&name, SLICE_LIT("!$"));
	if (overrides || slice_cut_prefix(&name, SLICE_LIT("$"))) {
		rule.rank += overrides ? RANK_GROUP_OVERRIDE : RANK_GROUP;
		name = slice_str(arena_printf(arena, ROSTER_GROUP_PREFIX "%.*s",
					      SLICE_FMT(name)));
	} else if (slice_eq(name, ANYONE)) {
		rule.rank += RANK_ANYONE;
	} else if (slice_eq(name, SLICE_LIT("authenticated"))) {
		rule.rank += RANK_AUTHENTICATED;
		name = ANYONE;
	} else if (slice_eq(name, SLICE_LIT("owner"))) {
		rule.rank += RANK_OWNER;
		name = owner;
	} else {
		rule.rank += RANK_USER;
		if (owner.len > 0 &&
		    user_names_are_alike(name, owner, default_domain))
			name = owner;
	}
	rule.entry.identifier = name;
	return rule;
}

static bool is_group(const struct rule *rule)
{
	return rule->rank % RANK_GLOBAL == RANK_GROUP ||
	       rule->rank % RANK_GLOBAL == RANK_GROUP_OVERRIDE;
}

static bool is_anyone(const struct rule *rule)
{
	return rule->rank % RANK_GLOBAL < RANK_GROUP;
}

/* The rights of a user whom only `who` and "anyone" match. */
static uint32_t rights_alone(const struct rules *rules, struct slice who,
			     unsigned rank_max)
{
	bool owner = slice_eq(who, rules->owner);
	uint32_t granted = owner ? RIGHTS_ALL : 0;
	uint32_t denied = 0;
	bool global = false;

	for (size_t i = 0; i < rules->count && rules->at[i].rank <= rank_max;
	     i++) {
		const struct rule *rule = &rules->at[i];

		if ((owner && rule->rank < RANK_OWNER) ||
		    (!is_anyone(rule) &&
		     !slice_eq(rule->entry.identifier, who)))
			continue;
		if (rule->rank > RANK_GLOBAL && !global) {
			global = true;
			denied = 0;
		}
		/* After another group, a group's entry adds to the denials. */
		if (rule->entry.negative)
			denied = rule->entry.rights |
				 (is_group(rule) ? denied : 0);
		else
			granted = rule->entry.rights;
	}
	return granted & ~denied;
}

/* What other entries may grant to a user for whom `top` replaces them. */
static uint32_t rights_below(const struct rules *rules, const struct rule *top)
{
	uint32_t rights = 0;

	for (const struct rule *rule = rules->at; rule->rank < top->rank;
	     rule++) {
		if (!rule->entry.negative &&
		    (is_group(top) || is_group(rule) || is_anyone(rule)))
			rights |= rule->entry.rights;
	}
	return rights;
}

static struct effect effect_of(const struct rules *rules, struct slice who,
			       unsigned rank_max)
{
	struct effect effect = { .grants = rights_alone(rules, who, rank_max) };
	bool grants = slice_eq(who, rules->owner);

	if (slice_eq(who, ANYONE))
		return effect;
	for (size_t i = 0; i < rules->count && rules->at[i].rank <= rank_max;
	     i++) {
		const struct rule *rule = &rules->at[i];

		if (!slice_eq(rule->entry.identifier, who))
			continue;
		grants |= !rule->entry.negative;
		effect.denies |= rule->entry.negative
					 ? rule->entry.rights
					 : rights_below(rules, rule) &
						   ~rule->entry.rights;
	}
	effect.denies &= ~effect.grants;
	if (!grants)
		effect.grants &= ~rights_alone(rules, ANYONE, rank_max);
	return effect;
}

/*
 * The global file matches folders by the name that each user sees, so a global
 * entry that the owner sees may not apply to others. It only restricts them.
 */
static void add_identifier(struct source_acl *acl, const struct rules *rules,
			   struct slice who)
{
	struct effect effect = effect_of(rules, who, 2 * RANK_GLOBAL);
	uint32_t denied_before = 0;

	if (rules->owner.len > 0 && !slice_eq(who, rules->owner)) {
		struct effect local = effect_of(rules, who, RANK_GLOBAL);

		effect.grants &= local.grants;
		effect.denies |= local.denies;
	}
	for (size_t i = 0; i < rules->count; i++) {
		const struct acl_entry *entry = &rules->at[i].entry;

		if (entry->negative && slice_eq(entry->identifier, who))
			denied_before |= entry->rights;
	}
	acl->rewritten |= (effect.denies & ~denied_before) != 0;
	source_acl_put(acl, &(struct acl_entry){ who, false, effect.grants });
	source_acl_put(acl, &(struct acl_entry){ who, true, effect.denies });
}

/* Dovecot has no addresses for public folders. Here "anyone p" opens one. */
static void exclude_anonymous(struct source_acl *acl, const struct rules *rules)
{
	const struct acl_entry denial = {
		SLICE_LIT("anonymous"), true,
		rights_alone(rules, ANYONE, 2 * RANK_GLOBAL) & RIGHT_POST
	};

	source_acl_put(acl, &denial);
}

static void insert_by_rank(struct rules *rules, struct rule rule)
{
	size_t at = rules->count++;

	for (; at > 0 && rules->at[at - 1].rank > rule.rank; at--)
		rules->at[at] = rules->at[at - 1];
	rules->at[at] = rule;
}

void dovecot_acl_translate(struct source_acl *acl,
			   const struct imap_acl_data *data, struct slice owner,
			   struct slice default_domain)
{
	struct rules rules = { .owner = owner };
	struct arena arena = { 0 };

	if (data->count > DOVECOT_ACL_ENTRIES_MAX) {
		acl->narrower = true;
		return;
	}
	rules.at = arena_zalloc(&arena, data->count + 1, sizeof(*rules.at));
	for (size_t i = 0; i < data->count; i++) {
		struct rule rule = parse_rule(&data->entries[i], owner,
					      default_domain, &arena);

		if (rule.entry.identifier.len == 0)
			continue;
		if (rule.rank % RANK_GLOBAL == RANK_USER &&
		    source_acl_is_reserved(rule.entry.identifier)) {
			acl->narrower = true;
			continue;
		}
		insert_by_rank(&rules, rule);
		if (rule.rank > RANK_GLOBAL &&
		    acl_check_identifier(rule.entry.identifier) == ERR_NONE)
			acl_add_entry(&rule.entry, &acl->global);
	}
	if (owner.len > 0)
		add_identifier(acl, &rules, owner);
	for (size_t i = 0; i < rules.count; i++)
		add_identifier(acl, &rules, rules.at[i].entry.identifier);
	if (owner.len == 0)
		exclude_anonymous(acl, &rules);
	arena_fini(&arena);
}
