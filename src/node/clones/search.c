/*
 * The search for the original (search.h).
 *
 * A round asks the node's own former addresses and all other members at once.
 * Rounds repeat until the original is found, or has been silent long enough.
 */
#include "node/clones/search.h"

#include <stdio.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/lock.h"
#include "node/clones/detach.h"
#include "node/clones/home.h"
#include "node/clones/inquiry.h"
#include "node/clones/stamp.h"
#include "node/core/body_volume.h"
#include "node/core/identity.h"
#include "node/core/roster.h"
#include "raft/replica/divergence/copied.h"

#define PAUSE_MS 250 /* between two rounds */

/*
 * No report is this long under way, as a silent link is closed. Two that are so
 * far apart show that an original lives, also one that answers no roll call.
 */
#define REPORTS_APART_MS (2 * PEER_DEAD_MS)

struct search {
	const struct settings *settings;
	struct identity_file identity;
	struct home was;
	struct home now;
	struct buf roster;
	struct arena arena;
	struct welcome welcome;
	struct welcome_member self; /* its former addresses, and its keys */
	const char *old_lock;       /* of its former directory; or NULL */

	struct inquirer inquirer;
	struct inquiry *inquiries;
	size_t count;
	size_t running;
	struct timer pause;

	bool waits;    /* false: one round is enough */
	bool outdated; /* the original has run since the directory was taken */
	bool answered; /* by some member */
	bool keeps_stamp; /* the next start must notice the copy again */
	uint64_t began_ms;
	uint64_t heard_ms;       /* the original's last sign of life; 0: none */
	uint64_t first_heard_ms; /* its first report during the search */
	uint64_t announced_ms;   /* the end of the wait, as it was logged */
	struct buf found;        /* where it runs; empty: it was not found */
};

static uint64_t now_ms(void)
{
	return clock_mono_ms(io_clock());
}

/* ---- evidence ---- */

static void note_heard(struct search *search, uint64_t at_ms)
{
	if (at_ms > search->heard_ms)
		search->heard_ms = at_ms;
}

/* An open port without an answer is what a paused process leaves. */
static void note_own_address(struct search *search,
			     const struct inquiry *inquiry)
{
	if (inquiry->reach == INQUIRY_SILENT) {
		search->outdated = true;
		note_heard(search, search->began_ms);
	} else if (inquiry->reach != INQUIRY_NOBODY && search->found.len == 0) {
		buf_printf(&search->found, "at %.*s",
			   SLICE_FMT(inquiry->address));
	}
}

static bool keeps_reporting(struct search *search, uint64_t silent_ms)
{
	uint64_t at_ms;

	if (silent_ms >= now_ms())
		return false;
	at_ms = now_ms() - silent_ms;
	note_heard(search, at_ms);
	if (at_ms >= search->began_ms && search->first_heard_ms == 0)
		search->first_heard_ms = at_ms;
	return search->first_heard_ms != 0 &&
	       at_ms >= search->first_heard_ms + REPORTS_APART_MS;
}

static void note_member(struct search *search, const struct inquiry *inquiry)
{
	const struct inquiry_answer *answer = &inquiry->answer;

	search->answered |= inquiry->reach >= INQUIRY_GREETED;
	if (inquiry->reach != INQUIRY_ANSWERED)
		return;
	search->outdated |= answer->start > search->identity.start;
	if ((keeps_reporting(search, answer->silent_ms) || answer->alive) &&
	    search->found.len == 0)
		buf_printf(&search->found, "according to the member at %.*s",
			   SLICE_FMT(inquiry->address));
}

/* An original on this machine needs no address to be found. */
static void look_at_old_path(struct search *search)
{
	const char *path = search->was.path;
	struct identity_file there;
	struct buf why = { 0 };

	if (search->old_lock && io_lock_is_held(search->old_lock) &&
	    !identity_read(io_disk(), path, &there, &why)) {
		if (there.node == search->identity.node &&
		    strcmp(there.cluster, search->identity.cluster) == 0)
			buf_printf(&search->found, "in %s", path);
		identity_fini(&there);
	}
	buf_fini(&why);
}

/* When the original may be taken for gone. */
static uint64_t end_ms(const struct search *search)
{
	uint64_t short_ms = TUNED(search_short_ms, SEARCH_SHORT_MS);
	uint64_t long_ms = TUNED(search_long_ms, SEARCH_LONG_MS);
	uint64_t earliest = search->began_ms + short_ms;
	uint64_t silent =
		search->heard_ms + (search->outdated ? long_ms : short_ms);

	return search->heard_ms != 0 && silent > earliest ? silent : earliest;
}

/* ---- rounds ---- */

static void round_end(struct search *search)
{
	uint64_t until_ms = end_ms(search);
	uint64_t at_ms = now_ms();

	if (search->found.len > 0 || !search->waits || at_ms >= until_ms) {
		io_loop_stop(search->inquirer.loop);
		return;
	}
	if (until_ms > search->announced_ms + PEER_DEAD_MS) {
		LOG_INFO("%s has been moved or copied: waiting %llu s to see "
			 "whether %s still runs elsewhere",
			 search->settings->data,
			 (unsigned long long)(until_ms - at_ms + 999) / 1000,
			 search->identity.name);
		search->announced_ms = until_ms;
	}
	timer_set(io_loop_timers(search->inquirer.loop), &search->pause,
		  PAUSE_MS);
}

static void inquiry_ended(struct inquiry *inquiry)
{
	struct search *search =
		container_of(inquiry->inquirer, struct search, inquirer);

	if (inquiry->member == &search->self)
		note_own_address(search, inquiry);
	else
		note_member(search, inquiry);
	if (--search->running == 0)
		round_end(search);
}

static void round_begin(struct timer *timer)
{
	struct search *search = container_of(timer, struct search, pause);

	look_at_old_path(search);
	for (size_t i = 0; i < search->count; i++)
		search->running += inquiry_start(&search->inquiries[i]);
	if (search->running == 0)
		round_end(search);
}

static void add_inquiries(struct search *search,
			  const struct welcome_member *member)
{
	for (unsigned i = 0; i < member->address_count; i++)
		search->inquiries[search->count++] = (struct inquiry){
			.inquirer = &search->inquirer,
			.member = member,
			.address = member->addresses[i],
		};
}

static void run_rounds(struct search *search)
{
	const struct welcome *welcome = &search->welcome;
	struct inquirer *inquirer = &search->inquirer;

	search->inquiries = arena_zalloc(&search->arena,
					 (welcome->member_count + 1) *
						 WELCOME_ADDRESSES_MAX,
					 sizeof(*search->inquiries));
	add_inquiries(search, &search->self);
	for (size_t i = 0; i < welcome->member_count; i++)
		if (welcome->members[i].node != search->identity.node)
			add_inquiries(search, &welcome->members[i]);
	if (search->count == 0 && !search->old_lock)
		return;
	inquirer->loop = io_loop_new("search");
	inquirer->cluster = search->identity.cluster;
	inquirer->done = inquiry_ended;
	inquirer->question = (struct inquiry_question){
		.node = search->identity.node,
		.search = (uint32_t)random_u64(random_secure()),
		.where = home_whereabouts(&search->now),
	};
	search->began_ms = now_ms();
	timer_init(&search->pause, round_begin);
	timer_set(io_loop_timers(inquirer->loop), &search->pause, 0);
	io_loop_run(inquirer->loop);
	io_loop_free(&inquirer->loop);
}

/* ---- what the directory knows ---- */

static const char *path_in(struct search *search, const char *directory,
			   const char *name)
{
	return arena_printf(&search->arena, "%s/%s", directory, name);
}

static bool has_address(const struct welcome_member *member, const char *text)
{
	for (unsigned i = 0; i < member->address_count; i++)
		if (slice_eq(member->addresses[i], slice_str(text)))
			return true;
	return false;
}

static void read_members(struct search *search)
{
	struct welcome_member *self = &search->self;
	struct welcome *welcome = &search->welcome;

	if (roster_read_from(search->settings->data, &search->roster) ||
	    welcome_decode(buf_slice(&search->roster), &search->arena, welcome))
		welcome->member_count = 0;
	self->node = search->identity.node;
	for (size_t i = 0; i < welcome->member_count; i++)
		if (welcome->members[i].node == self->node)
			*self = welcome->members[i];
	if (search->was.address[0] && !has_address(self, search->was.address) &&
	    self->address_count < WELCOME_ADDRESSES_MAX)
		self->addresses[self->address_count++] =
			slice_str(search->was.address);
}

static bool read_key(struct search *search)
{
	const char *data = search->settings->data;
	struct welcome_member *self = &search->self;
	struct buf why = { 0 };
	enum err err = ERR_NONE;

	if (self->key_count == 0)
		err = io_tls_key_hash(path_in(search, data, "cert.pem"), &why,
				      &self->keys[self->key_count++]);
	if (!err)
		err = inquirer_load_key(&search->inquirer, data, &why);
	buf_fini(&why);
	return !err;
}

/* Without the file, only another address shows a change. */
static enum home_change find_change(struct search *search)
{
	bool known = home_read(search->settings->data, &search->was);
	struct io_spot left;
	bool is_left = known && io_machine_locate(search->was.path, &left);

	search->now = search->was;
	home_settle(&search->now, search->settings);
	read_members(search);
	if (!known)
		return search->self.address_count == 0 ||
				       has_address(&search->self,
						   search->now.address)
			       ? HOME_REPLACED
			       : HOME_OTHER;
	if (is_left && left.boot == search->was.spot.boot &&
	    !home_is_same_directory(&left, &search->now.spot))
		search->old_lock = path_in(search, search->was.path, "lock");
	return home_compare(&search->was, &search->now, is_left ? &left : NULL);
}

/* ---- the whole search ---- */

static bool may_be_older(struct search *search, enum home_change change)
{
	enum err err = stamp_check(search->settings->data);

	if (change == HOME_OTHER)
		return true;
	if (err == ERR_NOTFOUND) /* last used by an earlier release */
		return change == HOME_REPLACED && search->was.path[0];
	return err != ERR_NONE;
}

/* The original may have gone on after the copy was taken. */
static void mark_replicas(struct search *search)
{
	const char *data = search->settings->data;
	struct buf path = { 0 };

	for (unsigned i = 0; i < search->identity.replica_count; i++) {
		uint32_t group = search->identity.replicas[i].group;
		enum err err;

		buf_clear(&path);
		if (group == 0)
			buf_printf(&path, "%s/directory", data);
		else
			buf_printf(&path, "%s/g%u", data, group);
		err = copied_mark(io_disk(), buf_cstr(&path));
		if (!err || err == ERR_NOTFOUND)
			continue;
		LOG_WARN("cannot mark %s as a copy: %s; until the next start, "
			 "UIDs may be issued a second time",
			 buf_cstr(&path), err_text(err));
		search->keeps_stamp = true;
	}
	buf_fini(&path);
}

static void take_new_home(struct search *search)
{
	const char *data = search->settings->data;
	enum err err;

	if (search->answered) {
		LOG_INFO("%s has been moved or copied, and no other process "
			 "runs as %s: continuing as that node",
			 data, search->identity.name);
	} else {
		search->now.era = search->now.id;
		LOG_WARN("%s has been moved or copied, and no node can be "
			 "asked whether %s still runs: continuing as that "
			 "node, and sending its queued mail. If this is a test "
			 "copy, stop it and run `murderctl copy detach`",
			 data, search->identity.name);
	}
	err = home_write(data, &search->now);
	if (err)
		LOG_WARN("cannot write %s/home: %s", data, err_text(err));
}

static enum err run(struct search *search, struct buf *why)
{
	const char *data = search->settings->data;
	enum home_change change = find_change(search);

	search->waits = change == HOME_OTHER;
	search->outdated = access(path_in(search, data, "clean"), F_OK) != 0;
	if (change == HOME_OTHER)
		search->now.id =
			home_next_id(search->was.id, clock_wall_ms(io_clock()),
				     random_secure());
	if (MUTANT("copies_admitted"))
		return ERR_NONE;
	if (change != HOME_SAME && read_key(search))
		run_rounds(search);
	if (search->found.len == 0) {
		if (may_be_older(search, change))
			mark_replicas(search);
		if (change == HOME_OTHER)
			take_new_home(search);
		return ERR_NONE;
	}
	buf_printf(why, "%s is a copy of the node %s, which is running %s. %s",
		   data, search->identity.name, buf_cstr(&search->found),
		   SEARCH_ADVICE);
	return ERR_EXISTS;
}

/* ---- a copy that is being detached has no original ---- */

/* Both would write to the same segments. */
static bool shares_bodies(struct search *search)
{
	const char *bodies = search->settings->bodies;
	struct buf path = { 0 };
	struct io_spot theirs;
	struct io_spot ours;
	bool shares;

	(void)find_change(search);
	shares = bodies && search->old_lock &&
		 io_machine_locate(bodies, &ours) &&
		 io_machine_locate(
			 body_volume_last_path(search->was.path, &path),
			 &theirs) &&
		 home_is_same_directory(&ours, &theirs);
	buf_fini(&path);
	return shares;
}

static enum err check_detached(struct search *search, struct buf *why)
{
	const struct settings *settings = search->settings;
	struct detach_plan *plan =
		arena_zalloc(&search->arena, 1, sizeof(*plan));

	if (detach_plan_read(settings->data, plan) ||
	    strcmp(plan->cluster, search->identity.cluster) != 0)
		buf_printf(why,
			   "%s/detach is missing or unfinished; run `murderctl "
			   "copy detach` again",
			   settings->data);
	else if (shares_bodies(search))
		buf_printf(
			why,
			"store.bodies: %s is used by the original in %s; copy "
			"it too, and set store.bodies to the copy",
			settings->bodies, search->was.path);
	else
		return ERR_NONE;
	return ERR_CANNOT;
}

enum err search_original(const struct settings *settings, struct buf *why)
{
	struct search *search = mem_zalloc(1, sizeof(*search));
	enum err err = ERR_NONE;

	search->settings = settings;
	if (identity_read(io_disk(), settings->data, &search->identity, why))
		buf_clear(why);
	else if (search->identity.copy_of[0])
		err = check_detached(search, why);
	else if (!search->identity.removed)
		err = run(search, why);
	/* A full disk must not keep the node from starting. */
	if (!err && !search->keeps_stamp)
		(void)!stamp_renew(settings->data);
	io_tls_unref(&search->inquirer.tls);
	identity_fini(&search->identity);
	arena_fini(&search->arena);
	buf_fini(&search->roster);
	buf_fini(&search->found);
	mem_free(search);
	return err;
}
