/*
 * One name at a time.
 *
 * LOOK -> RESERVE -> ACTIVATE    nobody has it
 *   |  -> ACTIVATE               what the master says of us is wrong
 *   |  -> (CONFIRM) -> DELETE    the same
 *   '  -> PROVE -> LOOK -> ACTIVATE     the other server has it not
 *              '-> (CONFIRM) -> HIDE -> LOOK -> PROVE -> KEEP
 *                                         '-------'-> SHOW, if it has gone
 *
 * Behind CONFIRM a look comes first: people take their time. So do servers, and
 * meanwhile the mailbox may have moved on to a third one.
 */
#include "mupdate/reconcile.h"

#include "base/fault.h"

/* ---- rights ---- */

static bool has_letters(struct slice letters, struct slice wanted)
{
	for (size_t i = 0; i < wanted.len; i++)
		if (slice_find(letters, wanted.data[i]) == letters.len)
			return false;
	return true;
}

/* `who<TAB>lrs<TAB>...` */
static bool has_entry(struct slice acl, struct slice who, struct slice letters)
{
	while (acl.len) {
		struct slice name = slice_cut(&acl, '\t');
		struct slice rights = slice_cut(&acl, '\t');

		if (slice_eq(name, who))
			return has_letters(rights, letters) &&
			       has_letters(letters, rights);
	}
	return false;
}

/* Neither the order of names nor that of letters means anything. */
static bool same_rights(struct slice a, struct slice b)
{
	struct slice rest = a;

	if (a.len != b.len || slice_eq(a, b))
		return a.len == b.len;
	while (rest.len) {
		struct slice who = slice_cut(&rest, '\t');

		if (!has_entry(b, who, slice_cut(&rest, '\t')))
			return false;
	}
	return true;
}

/* ---- one name ---- */

static bool is_here(const struct reconcile_side *side, struct slice location)
{
	struct slice server = slice_first(location, slice_find(location, '!'));

	for (unsigned i = 0; i < side->server_count; i++)
		if (slice_eq(server, side->servers[i]))
			return true;
	return false;
}

static void set(struct reconcile_step *step, enum reconcile_action action,
		enum reconcile_reason reason)
{
	step->action = action;
	step->reason = reason;
}

/* Both say that it is here. */
static void compare(struct reconcile_step *step)
{
	if (step->master.state != MUPDATE_ACTIVE)
		set(step, RECONCILE_ACTIVATE, RECONCILE_RESERVED);
	else if (!slice_eq(step->here.location, step->master.location))
		set(step, RECONCILE_ACTIVATE, RECONCILE_OTHER_PLACE);
	else if (!same_rights(step->here.acl, step->master.acl))
		set(step, RECONCILE_ACTIVATE, RECONCILE_OTHER_RIGHTS);
}

struct reconcile_step reconcile_name(const struct reconcile_side *side,
				     const struct mupdate_record *here,
				     const struct mupdate_record *master)
{
	struct reconcile_step step = { .here = *here, .master = *master };
	bool known = master->state != MUPDATE_GONE;
	bool known_here = known && is_here(side, master->location);

	if (here->state == MUPDATE_GONE && known_here)
		set(&step, RECONCILE_DELETE, RECONCILE_NOT_HERE);
	else if (here->state != MUPDATE_ACTIVE)
		set(&step, RECONCILE_NOTHING, RECONCILE_AGREED);
	else if (!known)
		set(&step, RECONCILE_ACTIVATE, RECONCILE_UNKNOWN);
	else if (known_here)
		compare(&step);
	else if (side->mode == RECONCILE_AUTHORITATIVE)
		set(&step, RECONCILE_ACTIVATE, RECONCILE_TOLD_SO);
	else if (master->state == MUPDATE_RESERVED)
		set(&step, RECONCILE_LEAVE, RECONCILE_COMING_ELSEWHERE);
	else
		set(&step, RECONCILE_ASK, RECONCILE_ELSEWHERE);
	return step;
}

/* ---- sentences ---- */

void reconcile_tell(const struct reconcile_step *step, struct buf *out)
{
	static const char *const actions[] = {
		[RECONCILE_NOTHING] = "keep",
		[RECONCILE_ASK] = "check",
		[RECONCILE_ACTIVATE] = "activate",
		[RECONCILE_DELETE] = "delete from the master",
		[RECONCILE_QUARANTINE] = "quarantine the local copy",
		[RECONCILE_LEAVE] = "leave",
	};
	static const char *const reasons[] = {
		[RECONCILE_AGREED] = "both sides agree",
		[RECONCILE_UNKNOWN] = "the master does not list it",
		[RECONCILE_RESERVED] = "the master lists it only as reserved",
		[RECONCILE_OTHER_PLACE] =
			"the master lists it at another location",
		[RECONCILE_OTHER_RIGHTS] = "the master lists different rights",
		[RECONCILE_NOT_HERE] = "it is not in this cluster",
		[RECONCILE_ELSEWHERE] = "another server has it",
		[RECONCILE_COMING_ELSEWHERE] = "another server has reserved it",
		[RECONCILE_NOT_ELSEWHERE] =
			"the server that the master lists does not have it",
		[RECONCILE_UNASKED] =
			"the server that the master lists does not answer",
		[RECONCILE_TOLD_SO] = "the master lists it on another server",
		[RECONCILE_CAME_BACK] =
			"the other copy was not found on the second check",
		[RECONCILE_STUCK] = ("it is in quarantine and may be the only "
				     "copy: restore it"),
		[RECONCILE_KEPT] = "as requested",
	};

	buf_printf(out, "%.*s: %s, %s", SLICE_FMT(step->here.name),
		   actions[step->action], reasons[step->reason]);
	if (step->master.state != MUPDATE_GONE)
		buf_printf(out, " (%.*s)", SLICE_FMT(step->master.location));
}

/* ---- how much would go ---- */

void reconcile_count(struct reconcile_count *count,
		     const struct reconcile_step *step)
{
	count->names += step->master.state != MUPDATE_GONE;
	count->removals += step->action == RECONCILE_DELETE ||
			   step->action == RECONCILE_ASK;
}

bool reconcile_is_much(const struct reconcile_count *count)
{
	return count->removals > RECONCILE_REMOVALS_MAX ||
	       (count->removals > 1 &&
		count->removals * 100 >
			count->names * RECONCILE_REMOVALS_PERCENT);
}

/* ---- the way of one name ---- */

void reconcile_begin(struct reconcile_way *way,
		     const struct reconcile_side *side)
{
	*way = (struct reconcile_way){ .side = side };
}

static void leave(struct reconcile_way *way, enum reconcile_reason reason)
{
	set(&way->step, RECONCILE_LEAVE, reason);
	way->todo = RECONCILE_TO_END;
}

/* Something leaves: perhaps a person has to agree. */
static enum reconcile_todo remove_by(const struct reconcile_way *way,
				     enum reconcile_todo todo)
{
	return way->side->asks && way->confirmed != way->step.action
		       ? RECONCILE_TO_CONFIRM
		       : todo;
}

static enum reconcile_todo next(const struct reconcile_way *way)
{
	enum reconcile_todo todo = RECONCILE_TO_END;

	switch (way->step.action) {
	case RECONCILE_NOTHING:
	case RECONCILE_LEAVE:
		return RECONCILE_TO_END;
	case RECONCILE_ASK:
		return RECONCILE_TO_PROVE;
	case RECONCILE_ACTIVATE:
		todo = way->step.reason == RECONCILE_UNKNOWN
			       ? RECONCILE_TO_RESERVE
			       : RECONCILE_TO_ACTIVATE;
		break;
	case RECONCILE_DELETE:
		todo = remove_by(way, RECONCILE_TO_DELETE);
		break;
	case RECONCILE_QUARANTINE:
		todo = remove_by(way, RECONCILE_TO_HIDE);
		break;
	}
	return way->side->dry ? RECONCILE_TO_END : todo;
}

void reconcile_resume(struct reconcile_way *way)
{
	way->hidden = true;
}

static void show(struct reconcile_way *way)
{
	if (way->side->dry)
		leave(way, RECONCILE_CAME_BACK);
	else
		way->todo = RECONCILE_TO_SHOW;
}

/* The second look. */
static void looked_again(struct reconcile_way *way,
			 const struct mupdate_record *here,
			 const struct mupdate_record *master)
{
	way->step.here = *here;
	way->step.master = *master;
	if (way->side->mode == RECONCILE_NORMAL &&
	    master->state == MUPDATE_ACTIVE &&
	    !is_here(way->side, master->location))
		way->todo = RECONCILE_TO_PROVE;
	else
		show(way);
}

static void proved_again(struct reconcile_way *way, enum reconcile_proof proof)
{
	if (proof != RECONCILE_HAS_IT) {
		show(way);
		return;
	}
	set(&way->step, RECONCILE_QUARANTINE, RECONCILE_ELSEWHERE);
	way->todo = way->side->dry ? RECONCILE_TO_END : RECONCILE_TO_KEEP;
}

void reconcile_looked(struct reconcile_way *way, enum mupdate_state before,
		      const struct mupdate_record *here,
		      const struct mupdate_record *master)
{
	if (way->hidden) {
		looked_again(way, here, master);
		return;
	}
	way->step = reconcile_name(way->side, here, master);
	if (before != here->state)
		set(&way->step, RECONCILE_NOTHING, RECONCILE_AGREED);
	else if (way->step.action == RECONCILE_ASK && way->lacking.len > 0 &&
		 slice_eq(way->lacking, master->location))
		set(&way->step, RECONCILE_ACTIVATE, RECONCILE_NOT_ELSEWHERE);
	way->lacking = SLICE_NONE;
	way->todo = next(way);
}

void reconcile_proved(struct reconcile_way *way, enum reconcile_proof proof)
{
	if (way->hidden) {
		proved_again(way, proof);
		return;
	}
	switch (proof) {
	case RECONCILE_HAS_IT:
		set(&way->step,
		    way->side->mode == RECONCILE_WARN ? RECONCILE_LEAVE
						      : RECONCILE_QUARANTINE,
		    RECONCILE_ELSEWHERE);
		break;
	case RECONCILE_HAS_NOT:
		way->lacking = way->step.master.location;
		way->todo = RECONCILE_TO_LOOK;
		return;
	case RECONCILE_NO_ANSWER:
		set(&way->step, RECONCILE_LEAVE, RECONCILE_UNASKED);
		break;
	}
	way->todo = next(way);
}

void reconcile_confirmed(struct reconcile_way *way, bool yes)
{
	if (!yes) {
		leave(way, RECONCILE_KEPT);
		return;
	}
	way->confirmed = way->step.action;
	way->todo = RECONCILE_TO_LOOK;
}

void reconcile_done(struct reconcile_way *way, enum err err)
{
	enum reconcile_todo did = way->todo;

	if (did == RECONCILE_TO_SHOW) {
		/* NOTFOUND: somebody has deleted it meanwhile. */
		leave(way, err && err != ERR_NOTFOUND ? RECONCILE_STUCK
						      : RECONCILE_CAME_BACK);
		return;
	}
	if (did == RECONCILE_TO_HIDE && err_outcome(err) != OUTCOME_NOT_DONE) {
		way->hidden = true;
		way->todo = err ? RECONCILE_TO_SHOW : RECONCILE_TO_LOOK;
		return;
	}
	way->err = err;
	way->todo = !err && did == RECONCILE_TO_RESERVE ? RECONCILE_TO_ACTIVATE
							: RECONCILE_TO_END;
}

void reconcile_lost(struct reconcile_way *way)
{
	if (way->hidden) {
		show(way);
		return;
	}
	set(&way->step, RECONCILE_NOTHING, RECONCILE_AGREED);
	way->todo = RECONCILE_TO_END;
}

/* ---- what another server's word is worth ---- */

enum reconcile_proof reconcile_weigh(const struct reconcile_word *word)
{
	if (word->shows_ours)
		return RECONCILE_NO_ANSWER;
	if (word->has_it || MUTANT("M60"))
		return RECONCILE_HAS_IT;
	return word->shows_hidden ? RECONCILE_HAS_NOT : RECONCILE_NO_ANSWER;
}

/* Groups and "anyone" may be he; "-x" takes rights away from x. */
static bool may_be(struct slice who, struct slice user)
{
	return slice_eq(who, user) || slice_eq(who, SLICE_LIT("anyone")) ||
	       slice_has_prefix(who, SLICE_LIT("group:"));
}

/*
 * An owner sees his mailboxes whatever their rights say. `user.john^doe` is
 * john.doe's, and each server writes other octets in its own way: what begins
 * alike may be his.
 */
static bool may_own(struct slice name, struct slice user)
{
	size_t domain = slice_find(name, '!');
	size_t len = 0;

	if (domain < name.len)
		name = slice_from(name, domain + 1);
	if (!slice_has_prefix(name, SLICE_LIT("user.")))
		return false;
	while (len < user.len && user.data[len] >= 'a' && user.data[len] <= 'z')
		len++;
	return slice_has_prefix(slice_from(name, 5), slice_first(user, len));
}

bool reconcile_is_hidden(const struct mupdate_record *record, struct slice user)
{
	struct slice acl = record->acl;

	if (record->state != MUPDATE_ACTIVE || may_own(record->name, user) ||
	    slice_find(record->name, '%') < record->name.len ||
	    slice_find(record->name, '*') < record->name.len)
		return false;
	while (acl.len) {
		if (may_be(slice_cut(&acl, '\t'), user))
			return false;
		(void)slice_cut(&acl, '\t');
	}
	return true;
}
