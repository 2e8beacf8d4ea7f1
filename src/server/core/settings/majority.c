/*
 * Counts the nodes that support a setting (majority.h).
 */
#include "server/core/settings/majority.h"

#include "base/fault.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "server/core/conn/server.h"
#include "server/core/settings/settings_watch.h"

static bool read_parts(struct store_txn *txn, uint32_t node,
		       struct slice parts_r[CONFIG_PARTS])
{
	struct buf name = { 0 };
	bool found = true;

	for (unsigned part = 0; part < CONFIG_PARTS; part++) {
		buf_clear(&name);
		config_report_name((enum config_part)part, node, &name);
		if (!directory_setting_find(txn, buf_slice(&name),
					    &parts_r[part])) {
			parts_r[part] = SLICE_NONE;
			found = false;
		}
	}
	buf_fini(&name);
	return found;
}

void electorate_read(struct electorate *electorate, const struct node *node,
		     const struct settings *settings, struct store_txn *txn)
{
	struct directory_member member;
	struct directory_walk walk;

	electorate->node = node;
	electorate->count = 0;
	electorate->is_partial = false;
	directory_member_walk(&walk, txn);
	while (electorate->count < PEERS_MAX &&
	       directory_member_next(&walk, &member)) {
		struct voter *voter = &electorate->voters[electorate->count];
		uint8_t listeners;
		bool has_reported;

		if (member.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		has_reported = read_parts(txn, member.node, voter->parts);
		electorate->is_partial |= !has_reported;
		voter->node = member.node;
		voter->name = member.name;
		voter->is_self = member.node == node->identity.node;
		if (voter->is_self)
			listeners = config_listeners(settings);
		else if (!has_reported ||
			 !config_report_listeners(voter->parts[CONFIG_DIGESTS],
						  &listeners))
			continue;
		voter->uses = config_uses(member.roles, listeners);
		electorate->count += voter->uses != 0;
	}
	directory_walk_end(&walk);
}

/* ---- the same value ---- */

/* False: it does not use the row, or its release does not have it. */
static bool vote_of(const struct voter *voter, const struct config_row *row,
		    uint64_t own, uint64_t *digest_r)
{
	*digest_r = own;
	return (voter->uses & row->scope) &&
	       (voter->is_self ||
		config_report_digest(voter->parts[CONFIG_DIGESTS], row,
				     digest_r));
}

bool voter_differs(const struct voter *voter, const struct config_row *row,
		   uint64_t digest)
{
	uint64_t vote;

	return vote_of(voter, row, digest, &vote) && vote != digest;
}

/* This node votes for `own`. True if none votes. */
static bool wins(const struct electorate *electorate,
		 const struct config_row *row, uint64_t own, uint64_t digest)
{
	unsigned votes = 0;
	unsigned same = 0;

	for (unsigned i = 0; i < electorate->count; i++) {
		uint64_t vote;

		if (!vote_of(&electorate->voters[i], row, own, &vote))
			continue;
		votes++;
		same += vote == digest;
	}
	return votes == 0 || same > votes / 2;
}

bool electorate_supports(const struct electorate *electorate,
			 const struct config_row *row, uint64_t digest)
{
	return wins(electorate, row, digest, digest);
}

bool electorate_is_unanimous(const struct electorate *electorate,
			     const struct config_row *row, uint64_t *digest_r)
{
	bool has_any = false;

	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];
		uint64_t vote;

		if (!(voter->uses & row->scope) ||
		    !config_report_digest(voter->parts[CONFIG_DIGESTS], row,
					  &vote))
			continue;
		if (has_any && vote != *digest_r)
			return false;
		has_any = true;
		*digest_r = vote;
	}
	return has_any;
}

bool electorate_has_same_addresses(const struct electorate *electorate)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		bool has_any = false;
		uint64_t first = 0;

		for (unsigned k = 0;
		     (row->scope & CONFIG_ADDRESS) && k < electorate->count;
		     k++) {
			const struct voter *voter = &electorate->voters[k];
			uint64_t vote;

			if (!(voter->uses & row->scope))
				continue;
			if (!config_report_address(voter->parts[CONFIG_DIGESTS],
						   row, &vote) ||
			    (has_any && vote != first))
				return false;
			has_any = true;
			first = vote;
		}
	}
	return !electorate->is_partial;
}

/* `none_counts`: also a vote for having no such file. */
static bool is_opposed(const struct electorate *electorate,
		       const struct config_row *row, uint64_t own,
		       bool none_counts)
{
	const struct node *node = electorate->node;
	uint64_t agreed =
		settings_watch_agreed(node->server->settings_watch, row);

	if (electorate_supports(electorate, row, own))
		return false;
	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];
		uint64_t vote;

		if (!vote_of(voter, row, own, &vote) || vote == own ||
		    (!none_counts && config_digest_is_unset(vote)))
			continue;
		if (wins(electorate, row, own, vote) ||
		    (vote == agreed &&
		     peers_may_reach(node->peers, voter->node)))
			return true;
	}
	return false;
}

static bool is_unopposed(const struct electorate *electorate,
			 const struct config_row *row, uint64_t own)
{
	return !is_opposed(electorate, row, own, true);
}

static bool lacks_no_file(const struct electorate *electorate,
			  const struct config_row *row, uint64_t own)
{
	return !(row->scope & (CONFIG_AS_CONTENT | CONFIG_AS_PRESENCE)) ||
	       !is_opposed(electorate, row, own, false);
}

typedef bool row_test(const struct electorate *electorate,
		      const struct config_row *row, uint64_t own);

static bool all_rows(row_test *passes, const struct node *node,
		     const struct settings *settings,
		     const struct config_files *files, unsigned effects,
		     struct store_txn *txn)
{
	const struct config_files present =
		settings_watch_files(node->server->settings_watch);
	struct electorate electorate;

	electorate_read(&electorate, node, settings, txn);
	if ((electorate.count == 1 && electorate.voters[0].is_self) ||
	    MUTANT("minority_bounces"))
		electorate.count = 0;
	for (size_t i = 0; electorate.count > 0 && i < config_schema_count;
	     i++) {
		const struct config_row *row = &config_schema[i];

		if ((row->scope & effects) &&
		    !passes(&electorate, row,
			    config_digest(settings, files ? files : &present,
					  row)))
			return false;
	}
	return !store_txn_error(txn);
}

bool majority_agrees(const struct node *node, const struct settings *settings,
		     const struct config_files *files, unsigned effects,
		     struct store_txn *txn)
{
	return all_rows(electorate_supports, node, settings, files, effects,
			txn);
}

bool majority_opposes(const struct node *node, const struct settings *settings,
		      const struct config_files *files, unsigned effects,
		      struct store_txn *txn)
{
	return !all_rows(is_unopposed, node, settings, files, effects, txn);
}

bool majority_has_other_scripts(const struct node *node, struct store_txn *txn)
{
	return !all_rows(lacks_no_file, node, node->settings, NULL,
			 CONFIG_FILTERS | CONFIG_INFORMS, txn);
}

bool majority_agrees_now(const struct node *node, const struct settings *before,
			 unsigned effects)
{
	const struct settings *now = node->settings;
	struct store_txn *txn;
	bool agrees;

	if (!node_read_begin(node, 0, &txn))
		return false;
	agrees = majority_agrees(node, now, NULL, effects, txn) &&
		 (before == now ||
		  majority_agrees(node, before, NULL, effects, txn));
	store_end(&txn);
	return agrees;
}

/* ---- limits and retentions ---- */

static bool is_safer(const struct config_row *row, uint64_t a, uint64_t b)
{
	return row->scope & CONFIG_MORE_IS_SAFER ? a > b : a < b;
}

/* The strictest value that a majority's values reach; `own` if none votes. */
static uint64_t supported_value(const struct electorate *electorate,
				const struct config_row *row, uint64_t own)
{
	uint64_t votes[PEERS_MAX]; /* the strictest first */
	unsigned count = 0;

	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];
		uint64_t vote = own;
		unsigned at;

		if (!(voter->uses & row->scope) ||
		    (!voter->is_self &&
		     !config_report_number(voter->parts[CONFIG_VALUES], row,
					   &vote)))
			continue;
		for (at = count++; at > 0 && is_safer(row, votes[at - 1], vote);
		     at--)
			votes[at] = votes[at - 1];
		votes[at] = vote;
	}
	return count > 0 ? votes[count / 2] : own;
}

static bool is_limit(const struct config_row *row)
{
	return (row->scope & (CONFIG_MORE_IS_SAFER | CONFIG_LESS_IS_SAFER)) &&
	       !(row->scope & CONFIG_LOCAL);
}

static void take_if_safer(struct settings *settings,
			  const struct config_row *row, uint64_t number)
{
	if (!is_safer(row, number, config_number(settings, row)))
		return;
	config_set_number(settings, row, number);
	config_set_origin(settings, row, SETTINGS_FROM_MAJORITY);
}

void majority_keep_safer(struct settings *settings,
			 const struct settings *other)
{
	for (size_t i = 0; i < config_schema_count; i++)
		if (is_limit(&config_schema[i]))
			take_if_safer(settings, &config_schema[i],
				      config_number(other, &config_schema[i]));
}

static bool supports_text(const struct electorate *electorate,
			  const struct config_row *row, const char *text)
{
	unsigned votes = 0;
	unsigned same = 0;

	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];
		bool has = true;

		if (!(voter->uses & row->scope) ||
		    (!voter->is_self &&
		     !config_report_has_text(voter->parts[CONFIG_VALUES], row,
					     slice_str(text), &has)))
			continue;
		votes++;
		same += has;
	}
	return same > votes / 2;
}

static bool is_used_here(const struct electorate *electorate,
			 const struct config_row *row)
{
	for (unsigned i = 0; i < electorate->count; i++)
		if (electorate->voters[i].is_self)
			return electorate->voters[i].uses & row->scope;
	return false;
}

/* Clients and expiry would empty a folder that is wrongly marked as Trash. */
static void remove_marks(const struct electorate *electorate,
			 struct settings *settings,
			 const struct config_row *row)
{
	const struct config_files none = { 0 };
	void *member = (char *)settings + row->offset;
	struct settings_texts *texts = member;
	unsigned kept = 0;

	if (!is_used_here(electorate, row) ||
	    electorate_supports(electorate, row,
				config_digest(settings, &none, row)))
		return;
	if (row->type == CONFIG_TEXT) {
		if (*(char **)member)
			config_set_origin(settings, row,
					  SETTINGS_FROM_MAJORITY);
		*(char **)member = NULL;
		return;
	}
	for (unsigned i = 0; i < texts->count; i++)
		if (supports_text(electorate, row, texts->at[i]))
			texts->at[kept++] = texts->at[i];
	if (kept < texts->count)
		config_set_origin(settings, row, SETTINGS_FROM_MAJORITY);
	texts->count = kept;
}

/* What backends store is replicated, so its retention is never one node's. */
static bool is_left_to_node(const struct electorate *electorate,
			    const struct settings *settings,
			    const struct config_row *row)
{
	const struct config_files none = { 0 };

	return !(row->scope & CONFIG_FOR_STORAGE) &&
	       config_is_exempt(settings, row) &&
	       electorate_supports(electorate, row,
				   config_digest(settings, &none, row));
}

void electorate_moderate(const struct electorate *electorate,
			 struct settings *settings)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		if (row->scope & CONFIG_MARKS)
			remove_marks(electorate, settings, row);
		if (!is_limit(row) || MUTANT("minority_bounces") ||
		    is_left_to_node(electorate, settings, row))
			continue;
		take_if_safer(settings, row,
			      supported_value(electorate, row,
					      config_number(settings, row)));
	}
}

/* ---- a lack of space ---- */

static bool fills_sooner(const struct electorate *electorate,
			 const struct voter *voter,
			 const struct settings *settings)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		uint64_t own;
		uint64_t vote;

		if (!(row->scope & CONFIG_FILLS))
			continue;
		own = vote = config_number(settings, row);
		if ((voter->is_self ||
		     config_report_number(voter->parts[CONFIG_VALUES], row,
					  &vote)) &&
		    is_safer(row, supported_value(electorate, row, own), vote))
			return true;
	}
	return false;
}

bool majority_calls_full(const struct node *node, uint32_t member)
{
	const struct settings *settings = node->settings;
	struct electorate electorate;
	struct store_txn *txn;
	bool is_outvoted = false;

	if (!node_read_begin(node, 0, &txn))
		return false;
	electorate_read(&electorate, node, settings, txn);
	for (unsigned i = 0; i < electorate.count; i++)
		if (electorate.voters[i].node == member)
			is_outvoted = fills_sooner(
				&electorate, &electorate.voters[i], settings);
	return node_read_end(&txn) && !is_outvoted;
}

/* ---- expiry ---- */

/* Most nodes have the same rules, which are then decoded and applied once. */
static void add_vote(struct expiry_votes *votes, struct slice *reports,
		     struct slice values, struct arena *arena)
{
	struct settings *settings;

	for (unsigned i = 0; i < votes->count; i++) {
		if (slice_eq(reports[i], values)) {
			votes->at[i].nodes++;
			return;
		}
	}
	settings = ARENA_NEW(arena, struct settings);
	*settings = *votes->at[0].settings;
	if (!config_report_expiry(values, arena, settings))
		return;
	reports[votes->count] = values;
	votes->at[votes->count++] = (struct expiry_vote){ settings, 1 };
}

void majority_expiry(const struct node *node, const struct settings *settings,
		     struct store_txn *txn, struct arena *arena,
		     struct expiry_votes *votes_r)
{
	struct slice reports[ARRAY_LEN(votes_r->at)];
	struct electorate electorate;
	struct buf own = { 0 };
	unsigned backends = 0;
	bool fits = config_report_values(settings, &own);

	electorate_read(&electorate, node, settings, txn);
	*votes_r = (struct expiry_votes){ .count = 1 };
	votes_r->at[0].settings = settings;
	reports[0] = fits ? buf_slice(&own) : SLICE_NONE;
	for (unsigned i = 0; i < electorate.count; i++) {
		const struct voter *voter = &electorate.voters[i];
		struct slice values = voter->parts[CONFIG_VALUES];

		if (!(voter->uses & CONFIG_FOR_STORAGE))
			continue;
		backends++;
		if (!voter->is_self) {
			add_vote(votes_r, reports, values, arena);
			continue;
		}
		votes_r->at[0].nodes++;
		votes_r->own_is_needed = !settings_watch_has_reported(
			node->server->settings_watch);
	}
	votes_r->needed = MUTANT("minority_expires") ? 1 : backends / 2 + 1;
	if (backends == 0)
		votes_r->at[0].nodes = 1;
	buf_fini(&own);
}
