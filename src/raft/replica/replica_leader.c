/*
 * What the leader asks of a command before it puts it into the log.
 *
 * An entry that every replica has is there for ever: one that they cannot
 * decode, or whose bodies too few of them have, stops them all or loses mail.
 * So the leader does not believe a proposer, its own node's neither: it looks
 * at the octets again with the decoder that apply will use (F9), and counts
 * the holders of the bodies among the voters of the configuration that it has
 * at this moment (F4). It is asked in the step that builds the entry.
 *
 * Failures are answers: nothing is in the log yet, so it was not done.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/panic.h"
#include "raft/apply/missing.h"
#include "raft/apply/scrub.h"
#include "store/tables/checkpoint.h"

/*
 * Model step B2 (test/model/bodies.c). Of the newest configuration, committed
 * or not: it may be the one to stay.
 */
static bool is_majority(const struct replica *replica,
			const struct command_holders *holders)
{
	return compat_voters_among(&replica->raft, holders->raft_ids,
				   holders->count) >
	       compat_voter_count(&replica->raft) / 2;
}

bool replica_is_full(const struct replica *replica)
{
	const struct store_env *env = atomic_load(&replica->published.env);

	return wal_is_full(replica->options.wal) ||
	       (env != NULL && store_env_lacks_space(env)) ||
	       atomic_load(&replica->applier.is_full);
}

/*
 * The directory's commands of this kind are small, so they may also use half of
 * the room after its tables. Without the rest no checkpoint would succeed.
 */
static bool has_reserve(const struct replica *replica)
{
	const struct store_env *env = atomic_load(&replica->published.env);

	return wal_has_reserve(replica->options.wal) ||
	       (replica->options.group == 0 && env != NULL &&
		store_env_has_headroom(env));
}

bool replica_is_full_for(struct replica *replica, uint16_t kind,
			 struct slice body)
{
	const struct replica_fsm *fsm = replica->options.fsm;

	if (!replica_is_full(replica))
		return false;
	/* The rest of the log is for elections, without which nothing is read.
	 */
	if (wal_is_nearly_spent(replica->options.wal))
		return kind >= COMMAND_FSM_FIRST || kind == COMMAND_SCRUB;
	if (kind < COMMAND_FSM_FIRST)
		return false;
	/* It is about to hand over, and would get the entry as a follower. */
	if (!atomic_load(&replica->applier.is_full) &&
	    replica_others_have_room(replica))
		return false;
	if (fsm->keeps_size != NULL && fsm->keeps_size(kind, body))
		return false;
	if (fsm->may_use_reserve != NULL && has_reserve(replica) &&
	    !atomic_load(&replica->applier.is_full) &&
	    fsm->may_use_reserve(kind, body))
		return false;
	return fsm->frees_space == NULL || !fsm->frees_space(kind);
}

enum err replica_leader_check(struct replica *replica,
			      const struct command *command, bool is_foreign)
{
	struct replica_fsm *fsm = replica->options.fsm;
	struct command_holders holders = { 0 };
	struct missing_lost_command lost;
	struct scrub_command scrub;
	enum err err = command_check(command);

	if (err == ERR_NONE && command->kind == COMMAND_RECOVER)
		err = ERR_INVALID; /* nobody proposes it: replica_recover.c */
	if (err == ERR_NONE && command->kind == COMMAND_LOST)
		err = missing_lost_decode(command->body, &lost);
	if (err == ERR_NONE && command->kind == COMMAND_SCRUB)
		err = scrub_decode(command->body, &scrub);
	if (err == ERR_NONE && command->kind >= COMMAND_FSM_FIRST &&
	    fsm->check != NULL)
		err = fsm->check(fsm, command, &holders);
	if (err == ERR_VERSION && is_foreign) {
		PROBE("propose: the leader does not know the new level yet");
		return err;
	}
	if (err != ERR_NONE) {
		MUST(err_outcome(err) == OUTCOME_NOT_DONE);
		PROBE("propose: a command that no encoder makes");
		LOG_ERROR("group %u: cannot propose a command of kind %u: its "
			  "encoding is invalid: %s",
			  replica->options.group, command->kind, err_text(err));
		return err;
	}
	if (command->inline_body.len > 0)
		return replica_inline_check(replica, command);
	if (holders.needed && !is_majority(replica, &holders)) {
		PROBE("propose: the bodies are not with a majority of voters");
		return ERR_STALE;
	}
	return ERR_NONE;
}
