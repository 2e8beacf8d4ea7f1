/*
 * What MUPDATE sessions ask of a node. "cyrus" speaks for the server be1.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "auth/keys.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/random.h"
#include "cluster/directory/directory_command.h"
#include "../master.h"
#include "mupdate/order.h"
#include "node/flow/job.h"
#include "raft/replica/replica_impl.h"
#include "server/protocols/mupdate/moment.h"
#include "../../../support/drivers.h"

#define BE1 "be1!default"

static void grant(struct rig *rig, const char *user, const char *servers)
{
	struct directory_grant_put put = {
		.grant = { slice_str(user), slice_str(servers), false },
	};
	struct buf body = { 0 };

	cr_assert_eq(directory_grant_put_encode(&put, &body), ERR_NONE);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_GRANT_PUT, &body), ERR_NONE);
}

/* John speaks for be1, Jane for be2. */
static struct rig *given(void)
{
	struct rig *rig = rig_new();

	grant(rig, RIG_JOHN, "be1");
	grant(rig, RIG_JANE, "be2");
	return rig;
}

static enum err say(struct asker *asker, enum mupdate_write write,
		    const char *name, const char *location)
{
	struct mupdate_ask_write ask = {
		.write = write,
		.name = slice_str(name),
		.location = slice_str(location),
		.acl = write == MUPDATE_ACTIVATE ? SLICE_LIT("x\tlr\t")
						 : SLICE_NONE,
	};

	return asker_ask(asker, &ask.ask, MUPDATE_ASK_WRITE);
}

/* "A name location acl", "R name location", "- name"; lives in the arena. */
static const char *text_of(struct asker *asker,
			   const struct mupdate_record *record)
{
	static const char letters[] = "-RA";

	return arena_printf(&asker->arena, "%c %.*s %.*s %.*s",
			    letters[record->state], SLICE_FMT(record->name),
			    SLICE_FMT(record->location),
			    SLICE_FMT(record->acl));
}

static const char *find(struct asker *asker, const char *name)
{
	struct mupdate_ask_find ask = { .name = slice_str(name) };

	cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_FIND), ERR_NONE);
	return text_of(asker, &ask.record);
}

/* ---- who ---- */

Test(mupdate, a_client_logs_in_as_to_imap_and_needs_a_grant)
{
	struct rig *rig = rig_new();
	struct asker *asker = asker_new(rig, NULL);

	cr_expect_eq(asker_login(asker, RIG_JOHN, "wrong"), ERR_AUTH);
	cr_expect_eq(asker_login(asker, "nobody", "secret"), ERR_AUTH);
	cr_expect_eq(asker_login(asker, RIG_JOHN, "secret"), ERR_DENIED);
	grant(rig, RIG_JOHN, "");
	cr_expect_eq(asker_login(asker, RIG_JOHN, "wrong"), ERR_AUTH);
	cr_expect_eq(asker_login(asker, RIG_JOHN, "secret"), ERR_NONE);
	asker_free(&asker);
	rig_free(&rig);
}

Test(mupdate, keys_are_those_of_the_user_or_fakes)
{
	struct rig *rig = rig_new();
	struct asker *asker = asker_new(rig, NULL);
	struct mupdate_ask_keys ask = { .user = SLICE_LIT(RIG_JOHN) };

	cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_KEYS), ERR_NONE);
	cr_expect_eq(auth_keys_check(&ask.keys, SLICE_LIT("secret")), ERR_NONE);
	ask.user = SLICE_LIT("nobody");
	cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_KEYS), ERR_NONE);
	cr_expect_eq(auth_keys_check(&ask.keys, SLICE_LIT("secret")), ERR_AUTH);
	asker_free(&asker);
	rig_free(&rig);
}

/* ---- one name ---- */

Test(mupdate, what_is_said_is_found)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *jane = asker_new(rig, RIG_JANE);

	cr_expect_str_eq(find(jane, "user.x"), "- user.x  ");
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.x", BE1), ERR_NONE);
	cr_expect_str_eq(find(jane, "user.x"), "R user.x be1!default ");
	cr_expect_eq(say(john, MUPDATE_ACTIVATE, "user.x", BE1), ERR_NONE);
	cr_expect_str_eq(find(jane, "user.x"), "A user.x be1!default x\tlr\t");
	cr_expect_eq(say(jane, MUPDATE_ACTIVATE, "user.x", "be2!"), ERR_EXISTS);
	cr_expect_eq(say(jane, MUPDATE_DELETE, "user.x", ""), ERR_DENIED);
	cr_expect_eq(say(john, MUPDATE_DEACTIVATE, "user.x", BE1), ERR_NONE);
	cr_expect_str_eq(find(jane, "user.x"), "R user.x be1!default ");
	cr_expect_eq(say(john, MUPDATE_DELETE, "user.x", ""), ERR_NONE);
	cr_expect_eq(say(john, MUPDATE_DELETE, "user.x", ""), ERR_NOTFOUND);
	cr_expect_str_eq(find(jane, "user.x"), "- user.x  ");
	asker_free(&john);
	asker_free(&jane);
	rig_free(&rig);
}

/* What the log has been told. */
struct told {
	atomic_uint lines;
	char last[512];
	sem_t sem;
};

static void hear_told(void *arg, enum log_level level unused_arg,
		      const char *line)
{
	struct told *told = arg;

	if (!strstr(line, " WARN event="))
		return;
	snprintf(told->last, sizeof(told->last), "%s", line);
	atomic_fetch_add(&told->lines, 1);
	sem_post(&told->sem);
}

static void told_begin(struct told *told)
{
	*told = (struct told){ .lines = 0 };
	cr_assert_eq(sem_init(&told->sem, 0, 0), 0);
	log_set_sink(hear_told, told);
}

static void told_expect(struct told *told, unsigned lines, const char *what)
{
	cr_expect_eq(atomic_load(&told->lines), lines);
	cr_expect(strstr(told->last, what), "not in \"%s\": %s", told->last,
		  what);
}

/* That a new name is taken already is no matter for operators. */
Test(mupdate, refusals_are_logged)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *jane = asker_new(rig, RIG_JANE);
	struct told told;

	told_begin(&told);
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.jane", BE1), ERR_EXISTS);
	cr_expect_eq(say(john, MUPDATE_ACTIVATE, "user.x", BE1), ERR_NONE);
	told_expect(&told, 0, "");
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.y", "be2!"), ERR_DENIED);
	told_expect(&told, 1, "may not RESERVE user.y at be2!");
	cr_expect_eq(say(jane, MUPDATE_ACTIVATE, "user.x", "be2!"), ERR_EXISTS);
	told_expect(&told, 2, "may not ACTIVATE user.x at be2!");
	cr_expect_eq(say(jane, MUPDATE_DELETE, "user.x", ""), ERR_DENIED);
	told_expect(&told, 3, "may not DELETE user.x: ");
	told_expect(&told, 3, " user=jane");
	asker_free(&john);
	asker_free(&jane);
	rig_free(&rig);
	log_set_sink(NULL, NULL);
}

/* All that an asker without a right to it says. */
static void flood(struct rig *rig)
{
	struct asker *john = asker_new(rig, RIG_JOHN);

	for (unsigned i = 0; i < MUPDATE_TELL_MAX + 5; i++)
		cr_expect_eq(say(john, MUPDATE_DELETE, "user.jane", ""),
			     ERR_DENIED);
	asker_free(&john);
}

/* A backend without a grant says all its names, and comes back. */
Test(mupdate, a_flood_of_refusals_is_cut)
{
	struct rig *rig = given();
	struct told told;

	told_begin(&told);
	flood(rig);
	told_expect(&told, MUPDATE_TELL_MAX, "no more is told");
	for (unsigned i = 0; i < 10; i++)
		flood(rig);
	told_expect(&told, 100, "no more is told");
	rig_free(&rig);
	log_set_sink(NULL, NULL);
}

/* "\0jane\0wrong", "\0jane\0secret" */
Test(mupdate, the_log_has_the_peer)
{
	struct rig *rig = rig_new();
	struct talk talk = talk_mupdate_greeted(rig);
	struct told told;

	told_begin(&told);
	talk_say(&talk, "a AUTHENTICATE \"PLAIN\" \"AGphbmUAd3Jvbmc=\"\r\n");
	talk_expect(&talk, "a NO ");
	told_expect(&told, 1, " proto=mupdate ip=unix pid=");
	cr_expect(strstr(told.last, " reason=credentials user=jane "));
	talk_say(&talk, "b AUTHENTICATE \"PLAIN\" \"AGphbmUAc2VjcmV0\"\r\n");
	talk_expect(&talk, "b NO ");
	told_expect(&told, 2, " reason=no_grant user=jane ");
	talk_end(&talk);
	rig_await(rig, rig_is_idle);
	rig_free(&rig);
	log_set_sink(NULL, NULL);
}

/* What the cluster can, the tables say: no entry comes before the first. */
Test(mupdate, a_node_takes_writes_as_soon_as_it_has_started)
{
	struct rig *rig = given();
	struct asker *john;

	rig_restart(rig);
	john = asker_new(rig, RIG_JOHN);
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.x", BE1), ERR_NONE);
	asker_free(&john);
	rig_free(&rig);
}

#ifdef ENABLE_FAULTS
/* The log stands still: nobody knows whose the name is. */
Test(mupdate, who_gets_no_answer_for_long_is_let_go)
{
	struct rig *rig = given();
	struct talk talk = talk_mupdate(rig);
	struct stall wal;

	fault_set_tune("patience_ms=200");
	rig_stall_wal(rig, &wal);
	talk_say(&talk, "a RESERVE \"user.x\" \"be1!default\"\r\n");
	talk_expect_end(&talk);
	fault_set_tune(NULL);
	stall_end(&wal);
	rig_await(rig, rig_is_idle);
	rig_free(&rig);
}
#endif

/* As Cyrus keeps them; clients of ours see the same name. */
Test(mupdate, names_are_in_modified_utf7)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct talk imap = talk_imap(rig, RIG_JANE);
	struct slice utf8 = SLICE_LIT("user.x.Entw\xc3\xbcrfe");
	struct directory_mailbox mailbox;
	struct store_txn *txn;

	talk_say(&imap, "a CREATE Entw&APw-rfe\r\n");
	talk_expect(&imap, "a OK ");
	cr_expect_eq(strncmp(find(john, "user.jane.Entw&APw-rfe"),
			     "A user.jane.Entw&APw-rfe ", 25),
		     0);
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.jane.Entw&APw-rfe", BE1),
		     ERR_EXISTS);
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.x.Entw&APw-rfe", BE1),
		     ERR_NONE);
	cr_expect_str_eq(find(john, "user.x.Entw&APw-rfe"),
			 "R user.x.Entw&APw-rfe be1!default ");
	txn = rig_read(rig, 0);
	cr_expect(directory_mailbox_find(txn, utf8, &mailbox));
	store_end(&txn);
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.x.a&b", BE1),
		     ERR_INVALID);
	cr_expect_str_eq(find(john, "user.x.a&b"), "- user.x.a&b  ");
	talk_logout(&imap);
	asker_free(&john);
	rig_free(&rig);
}

/* Nothing is served that has no group here. */
Test(mupdate, foreign_mailboxes_do_not_exist_for_imap)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct talk imap = talk_imap(rig, RIG_JANE);

	cr_assert_eq(say(john, MUPDATE_ACTIVATE, "user.jane.Old", BE1),
		     ERR_NONE);
	talk_say(&imap, "a LIST \"\" *\r\n");
	cr_expect_not(talk_until(&imap, "a OK ", "Old"));
	talk_say(&imap, "b SELECT Old\r\n");
	talk_expect(&imap, "b NO ");
	talk_say(&imap, "c STATUS Old (MESSAGES)\r\n");
	talk_expect(&imap, "c NO ");
	talk_say(&imap, "d CREATE Old\r\n");
	talk_expect(&imap, "d NO [ALREADYEXISTS]");
	talk_say(&imap, "e DELETE Old\r\n");
	talk_expect(&imap, "e NO ");
	talk_say(&imap, "f APPEND Old {3+}\r\nabc\r\n");
	talk_until(&imap, "f NO ", NULL);
	talk_say(&imap, "g GETACL Old\r\n");
	talk_expect(&imap, "g NO ");
	talk_logout(&imap);
	asker_free(&john);
	rig_free(&rig);
}

/* ---- lists ---- */

/* Reads on; gives how many there were. True: there is more. */
static bool list(struct asker *asker, struct mupdate_ask_list *ask,
		 struct buf *after, unsigned *count)
{
	struct slice last;

	ask->after = buf_slice(after);
	cr_assert_eq(asker_ask(asker, &ask->ask, MUPDATE_ASK_LIST), ERR_NONE);
	for (size_t i = 1; i < ask->count; i++)
		cr_assert_lt(slice_cmp(ask->records[i - 1].name,
				       ask->records[i].name),
			     0);
	*count += (unsigned)ask->count;
	last = ask->after;
	if (ask->more) {
		cr_assert_gt(slice_cmp(last, buf_slice(after)), 0);
		buf_clear(after);
		buf_add_slice(after, last);
	}
	return ask->more;
}

static unsigned count(struct asker *asker, const char *prefix,
		      const char *server)
{
	const struct slice servers[] = { slice_str(server) };
	const struct mupdate_filter filter = {
		.prefix = slice_str(prefix),
		.servers = servers,
		.server_count = *server != '\0',
	};
	struct mupdate_ask_list ask = { .filter = &filter };
	struct buf after = { 0 };
	unsigned found = 0;

	while (list(asker, &ask, &after, &found))
		;
	buf_fini(&after);
	return found;
}

/* An access list of about 3,000 octets. */
static struct slice long_acl(struct buf *acl)
{
	for (unsigned i = 0; i < 16; i++)
		buf_printf(acl, "%0180u\tlr\t", i);
	return buf_slice(acl);
}

/* So long that an answer holds no more than some forty of them. */
static void given_names(struct asker *asker, unsigned names)
{
	struct buf acl = { 0 };
	struct buf name = { 0 };
	struct mupdate_ask_write ask = {
		.write = MUPDATE_ACTIVATE,
		.location = SLICE_LIT(BE1),
		.acl = long_acl(&acl),
	};

	for (unsigned i = 0; i < names; i++) {
		buf_clear(&name);
		buf_printf(&name, "user.%u", i);
		ask.name = buf_slice(&name);
		cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_WRITE),
			     ERR_NONE);
	}
	buf_fini(&name);
	buf_fini(&acl);
}

Test(mupdate, a_list_goes_through_all_names_in_chunks)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *jane = asker_new(rig, RIG_JANE);
	const struct mupdate_filter all = { .server_count = 0 };
	struct mupdate_ask_list ask = { .filter = &all };

	given_names(john, 100);
	cr_assert_eq(say(jane, MUPDATE_ACTIVATE, "user.z", "be2!a"), ERR_NONE);
	cr_assert_eq(asker_ask(john, &ask.ask, MUPDATE_ASK_LIST), ERR_NONE);
	cr_expect(ask.more && ask.count < 50);
	cr_expect_eq(count(john, "", ""), 103, "with two INBOXes of ours");
	cr_expect_eq(count(john, "be1!", ""), 100);
	cr_expect_eq(count(john, "be", ""), 101);
	cr_expect_eq(count(john, "be2!b", ""), 0);
	cr_expect_eq(count(john, "", "be2"), 1);
	cr_expect_eq(count(john, "", "be"), 0);
	asker_free(&john);
	asker_free(&jane);
	rig_free(&rig);
}

/* A name that Cyrus may have, of letters that it sorts in its own way. */
static void odd_name(struct random *random, struct buf *name)
{
	static const char *const roots[] = { "user.a", "user.a", "n",
					     "n.b!user.a" };
	static const char *const parts[] = { "a",  "b",  "B",     "0",
					     ".a", "-a", "^",     " a",
					     "+",  "&-", "&APY-a" };

	buf_clear(name);
	buf_add_str(name, roots[random_range(random, 0, ARRAY_LEN(roots) - 1)]);
	for (uint64_t n = random_range(random, 0, 5); n > 0; n--)
		buf_add_str(
			name,
			parts[random_range(random, 0, ARRAY_LEN(parts) - 1)]);
}

/* Gives how many names there are now. */
static unsigned given_odd_names(struct asker *asker, unsigned tries)
{
	struct random_seeded random;
	struct buf acl = { 0 }, name = { 0 };
	struct mupdate_ask_write ask = {
		.location = SLICE_LIT(BE1),
		.acl = long_acl(&acl),
	};
	unsigned made = 0;

	random_seeded_init(&random, 1);
	while (tries-- > 0) {
		odd_name(&random.random, &name);
		ask.name = buf_slice(&name);
		ask.write = MUPDATE_ACTIVATE;
		made += *find(asker, buf_cstr(&name)) == '-';
		cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_WRITE),
			     ERR_NONE, "%s", buf_cstr(&name));
	}
	buf_fini(&name);
	buf_fini(&acl);
	return made;
}

/* Its servers would delete what stands elsewhere. */
Test(mupdate, a_list_is_in_the_order_of_cyrus)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	unsigned names = given_odd_names(john, 400) + 2, told = 0;
	const struct mupdate_filter all = { .server_count = 0 };
	struct mupdate_ask_list ask = { .filter = &all, .more = true };
	struct buf after = { 0 }, last = { 0 }, key = { 0 };

	while (ask.more) {
		ask.after = buf_slice(&after);
		cr_assert_eq(asker_ask(john, &ask.ask, MUPDATE_ASK_LIST),
			     ERR_NONE);
		for (size_t i = 0; i < ask.count; i++, told++) {
			buf_clear(&key);
			mupdate_order_key(ask.records[i].name, &key);
			cr_expect_lt(
				slice_cmp(buf_slice(&last), buf_slice(&key)),
				0);
			buf_clear(&last);
			buf_add_slice(&last, buf_slice(&key));
		}
		buf_clear(&after);
		buf_add_slice(&after, ask.after);
	}
	cr_expect_eq(told, names);
	buf_fini(&after);
	buf_fini(&last);
	buf_fini(&key);
	asker_free(&john);
	rig_free(&rig);
}

/* The first chunk of all names; the others wait. */
static void list_begin(struct asker *asker, struct mupdate_ask_list *ask)
{
	static const struct mupdate_filter all;

	ask->filter = &all;
	cr_assert_eq(asker_ask(asker, &ask->ask, MUPDATE_ASK_LIST), ERR_NONE);
	cr_assert(ask->more);
}

/* All names behind the first chunk, each with a space. */
static void list_rest(struct asker *asker, struct mupdate_ask_list *ask,
		      struct buf *names)
{
	struct buf after = { 0 };

	while (ask->more) {
		buf_clear(&after);
		buf_add_slice(&after, ask->after);
		ask->after = buf_slice(&after);
		cr_assert_eq(asker_ask(asker, &ask->ask, MUPDATE_ASK_LIST),
			     ERR_NONE);
		for (size_t i = 0; i < ask->count; i++)
			buf_printf(names, "%.*s ",
				   SLICE_FMT(ask->records[i].name));
	}
	buf_fini(&after);
}

/* While it is read a name goes behind what was told, and one comes before. */
Test(mupdate, a_list_is_of_one_moment)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *jane = asker_new(rig, RIG_JANE);
	struct mupdate_ask_changes since = { .filter = &(struct mupdate_filter){
						     .server_count = 0 } };
	struct mupdate_ask_list ask = { .more = false };
	struct buf names = { 0 };

	given_names(john, 100);
	cr_assert_eq(say(jane, MUPDATE_ACTIVATE, "user.zz", "be2!"), ERR_NONE);
	list_begin(john, &ask);
	cr_assert_eq(say(jane, MUPDATE_DELETE, "user.zz", ""), ERR_NONE);
	cr_assert_eq(say(jane, MUPDATE_ACTIVATE, "user.zy", "be2!"), ERR_NONE);
	cr_assert_eq(say(jane, MUPDATE_ACTIVATE, "user.0a", "be2!"), ERR_NONE);
	list_rest(john, &ask, &names);
	cr_expect(strstr(buf_cstr(&names), "user.99 user.jane user.john "
					   "user.zz "));
	cr_expect_not(strstr(buf_cstr(&names), "user.zy"));
	since.index = ask.index;
	cr_assert_eq(asker_ask(john, &since.ask, MUPDATE_ASK_CHANGES),
		     ERR_NONE);
	cr_assert_eq(since.count, 3);
	cr_expect_str_eq(text_of(john, &since.records[0]), "- user.zz  ");
	cr_expect(slice_eq(since.records[1].name, SLICE_LIT("user.zy")));
	cr_expect(slice_eq(since.records[2].name, SLICE_LIT("user.0a")));
	buf_fini(&names);
	asker_free(&john);
	asker_free(&jane);
	rig_free(&rig);
}

/*
 * `count` lists that nobody reads on, and one that has to wait for an end. They
 * need a moment for each index that they are at: the manager writes, too.
 */
static void wait_behind(unsigned count, bool changing)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *late = asker_new(rig, RIG_JOHN);
	const struct mupdate_filter all = { .server_count = 0 };
	struct mupdate_ask_list ask = { .filter = &all };
	struct asker *others[MOMENT_READERS_MAX];
	unsigned moments = 0;
	uint64_t index = 0;

	given_names(john, 50);
	for (unsigned i = 0; i < count; i++) {
		struct mupdate_ask_list first = { .more = false };

		others[i] = asker_new(rig, RIG_JANE);
		list_begin(others[i], &first);
		moments += first.index != index;
		index = first.index;
		if (changing)
			cr_assert_eq(say(john, MUPDATE_ACTIVATE, "user.x",
					 i % 2 ? "be1!a" : "be1!b"),
				     ERR_NONE);
	}
	cr_expect_eq(moments_of(john->link.loop)->count, moments);
	asker_begin(late, &ask.ask, MUPDATE_ASK_LIST);
	cr_expect_str_eq(find(john, "user.y"), "- user.y  ");
	cr_expect_neq(sem_trywait(&late->done), 0, "it has to wait");
	asker_free(&others[0]);
	cr_expect_eq(asker_end(late), ERR_NONE);
	cr_expect_gt(ask.count, 0);
	for (unsigned i = 1; i < count; i++)
		asker_free(&others[i]);
	asker_free(&john);
	asker_free(&late);
	rig_free(&rig);
}

Test(mupdate, a_list_waits_for_a_moment)
{
	wait_behind(MOMENTS_MAX, true);
}

Test(mupdate, lists_share_a_moment_but_not_too_many)
{
	wait_behind(MOMENT_READERS_MAX, false);
}

/* A damaged state is not read any more, but by whom has begun. */
Test(mupdate, nobody_joins_a_list_of_a_state_that_has_gone)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct asker *late = asker_new(rig, RIG_JOHN);
	const struct mupdate_filter all = { .server_count = 0 };
	struct mupdate_ask_list second = { .filter = &all };
	struct replica *directory = node_directory(rig->node);
	struct store_env *env = replica_env(directory);
	struct mupdate_ask_list ask = { .more = false };
	struct buf names = { 0 };

	given_names(john, 50);
	list_begin(john, &ask);
	atomic_store(&directory->published.env, NULL);
	cr_expect_eq(asker_ask(late, &second.ask, MUPDATE_ASK_LIST),
		     ERR_UNAVAILABLE);
	list_rest(john, &ask, &names);
	cr_expect(strstr(buf_cstr(&names), "user.9 user.jane user.john "));
	atomic_store(&directory->published.env, env);
	buf_fini(&names);
	asker_free(&john);
	asker_free(&late);
	rig_free(&rig);
}

#ifdef ENABLE_FAULTS
Test(mupdate, who_takes_too_long_for_a_list_is_cut_off)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct mupdate_ask_list ask = { .more = false };
	struct buf after = { 0 };
	struct told told;

	given_names(john, 50);
	told_begin(&told);
	fault_set_tune("moment_ms=100");
	list_begin(john, &ask);
	buf_add_slice(&after, ask.after);
	ask.after = buf_slice(&after);
	cr_assert_eq(sem_wait(&told.sem), 0);
	told_expect(&told, 1, "takes too long for a list");
	cr_expect_eq(asker_ask(john, &ask.ask, MUPDATE_ASK_LIST),
		     ERR_UNAVAILABLE);
	fault_set_tune(NULL);
	cr_expect_eq(count(john, "", ""), 52, "he may begin anew");
	buf_fini(&after);
	asker_free(&john);
	rig_free(&rig);
	log_set_sink(NULL, NULL);
}
#endif

/* ---- changes ---- */

static enum err changes(struct asker *asker, struct mupdate_ask_changes *ask)
{
	static const struct mupdate_filter all;

	ask->filter = &all;
	return asker_ask(asker, &ask->ask, MUPDATE_ASK_CHANGES);
}

static uint64_t now(struct asker *asker)
{
	static const struct mupdate_filter all;
	struct mupdate_ask_list ask = { .filter = &all };

	cr_assert_eq(asker_ask(asker, &ask.ask, MUPDATE_ASK_LIST), ERR_NONE);
	return ask.index;
}

Test(mupdate, changes_are_told_as_they_are_now)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct mupdate_ask_changes ask = { .barrier = true };

	ask.index = now(john);
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_assert_eq(ask.count, 0);
	cr_assert_eq(say(john, MUPDATE_RESERVE, "user.x", BE1), ERR_NONE);
	cr_assert_eq(sem_wait(&john->changed), 0);
	cr_assert_eq(say(john, MUPDATE_ACTIVATE, "user.y", BE1), ERR_NONE);
	cr_assert_eq(say(john, MUPDATE_ACTIVATE, "user.x", BE1), ERR_NONE);
	cr_assert_eq(say(john, MUPDATE_DELETE, "user.y", ""), ERR_NONE);
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_assert_eq(ask.count, 2, "each at its last place");
	cr_assert_not(ask.more);
	cr_expect_str_eq(text_of(john, &ask.records[0]),
			 "A user.x be1!default x\tlr\t");
	cr_expect_str_eq(text_of(john, &ask.records[1]), "- user.y  ");
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_assert_eq(ask.count, 0);
	asker_free(&john);
	rig_free(&rig);
}

Test(mupdate, what_is_in_quarantine_is_told_as_gone)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct mupdate_ask_changes ask = { .barrier = true };

	ask.index = now(john);
	rig_quarantine(rig, "user.jane", true);
	cr_expect_str_eq(find(john, "user.jane"), "- user.jane  ");
	cr_expect_eq(count(john, "", ""), 1, "John's INBOX");
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_assert_eq(ask.count, 1);
	cr_expect_str_eq(text_of(john, &ask.records[0]), "- user.jane  ");
	cr_expect_eq(say(john, MUPDATE_RESERVE, "user.jane", BE1), ERR_EXISTS);
	rig_quarantine(rig, "user.jane", false);
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_assert_eq(ask.count, 1);
	cr_expect_eq(ask.records[0].state, MUPDATE_ACTIVE);
	cr_expect(slice_eq(ask.records[0].name, SLICE_LIT("user.jane")));
	asker_free(&john);
	rig_free(&rig);
}

/* Nothing to tell for long: the loop has others to serve, too. */
Test(mupdate, an_answer_looks_at_no_more_than_some_changes)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct mupdate_ask_changes ask = { .barrier = true };
	unsigned told = 0;

	ask.index = now(john);
	cr_assert_eq(say(john, MUPDATE_ACTIVATE, "user.y", BE1), ERR_NONE);
	for (unsigned i = 0; i < 2100; i++)
		cr_assert_eq(say(john,
				 i % 2 ? MUPDATE_DEACTIVATE : MUPDATE_ACTIVATE,
				 "user.x", BE1),
			     ERR_NONE);
	cr_assert_eq(say(john, MUPDATE_DELETE, "user.y", ""), ERR_NONE);
	cr_assert_eq(changes(john, &ask), ERR_NONE);
	cr_expect(ask.more);
	while (ask.more) {
		told += (unsigned)ask.count;
		cr_assert_eq(changes(john, &ask), ERR_NONE);
	}
	cr_expect_eq(told + ask.count, 2, "each name once");
	asker_free(&john);
	rig_free(&rig);
}

/* One entry of the log, and more than an answer holds. */
Test(mupdate, a_large_rename_is_told_in_pieces)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct talk imap = talk_imap(rig, RIG_JANE);
	struct mupdate_ask_changes ask = { .barrier = true };
	unsigned told = 0;
	unsigned gone = 0;

	for (unsigned i = 0; i < 600; i++) {
		struct buf line = { 0 };

		buf_printf(&line, "a CREATE a/%u\r\n", i);
		talk_say(&imap, buf_cstr(&line));
		talk_expect(&imap, "a OK ");
		buf_fini(&line);
	}
	ask.index = now(john);
	talk_say(&imap, "b RENAME a b\r\n");
	talk_expect(&imap, "b OK ");
	do {
		cr_assert_eq(changes(john, &ask), ERR_NONE);
		cr_assert_leq(ask.count, MUPDATE_CHUNK_RECORDS);
		for (size_t i = 0; i < ask.count; i++)
			gone += ask.records[i].state == MUPDATE_GONE;
		told += (unsigned)ask.count;
	} while (ask.more);
	cr_expect_eq(gone, 601);
	cr_expect_eq(told, 1202);
	talk_logout(&imap);
	asker_free(&john);
	rig_free(&rig);
}

/* ---- places ---- */

static void add_member(struct rig *rig)
{
	static const uint8_t key[SHA256_SIZE] = { 1 };
	struct directory_member_add add = {
		.member = {
			.name = SLICE_LIT("first"),
			.roles = DIRECTORY_ROLE_BACKEND,
			.state = DIRECTORY_MEMBER_ACTIVE,
			.feature_level = DIRECTORY_FEATURE_LEVEL,
			.key_hash = slice_of(key, sizeof(key)),
		},
	};
	struct buf body = { 0 };

	cr_assert_eq(directory_member_add_encode(&add, &body), ERR_NONE);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_MEMBER_ADD, &body),
		     ERR_NONE);
}

/* Puts a replica on member 2 before that of this node. */
static void change_first(struct rig *rig, uint32_t group)
{
	struct directory_group_put put = { 0 };
	struct directory_replica *replicas = put.group.replicas;
	struct store_txn *txn = rig_read(rig, 0);
	struct buf body = { 0 };

	cr_assert(directory_group_find(txn, group, &put.group));
	cr_assert_eq(put.group.replica_count, 1);
	replicas[1] = replicas[0];
	replicas[0] = (struct directory_replica){
		.node = 2,
		.role = DIRECTORY_REPLICA_STANDBY,
		.state = DIRECTORY_REPLICA_JOINING,
	};
	put.group.replica_count = 2;
	cr_assert_eq(directory_group_put_encode(&put, &body), ERR_NONE);
	store_end(&txn);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_GROUP_PUT, &body), ERR_NONE);
}

/* Our mailboxes are where the first replica of their group is. */
struct planner_stop {
	struct task task;
	struct node *node;
};

/* The planner would take the replica of change_first away again. */
static void stop_planner(struct task *task)
{
	extern const struct job_type manager_job;

	job_stop(job_find(container_of(task, struct planner_stop, task)->node,
			  &manager_job));
}

Test(mupdate, a_stream_begins_anew_when_locations_have_changed)
{
	struct rig *rig = given();
	struct asker *john = asker_new(rig, RIG_JOHN);
	struct mupdate_ask_changes ask = { .barrier = true };
	struct directory_mailbox inbox;
	struct store_txn *txn = rig_read(rig, 0);
	struct planner_stop stop = { .node = rig->node };

	task_post(io_loop_executor(stop.node->main), &stop.task, stop_planner);
	cr_assert(directory_mailbox_find(txn, SLICE_LIT("user.john"), &inbox));
	store_end(&txn);
	ask.index = now(john);
	add_member(rig);
	cr_expect_eq(changes(john, &ask), ERR_NONE);
	change_first(rig, inbox.group);
	cr_expect_eq(changes(john, &ask), ERR_STALE);
	ask.index = now(john);
	cr_expect_eq(changes(john, &ask), ERR_NONE);
	cr_expect_eq(count(john, "first!g", ""), 1);
	asker_free(&john);
	rig_free(&rig);
}
