/*
 * The steps that lead mail and clients to the cluster.
 *
 * An MTA may route each domain in another way, so each gets a probe. A node
 * that receives one marks its note (server/protocols/lmtp/probe.c). A probe
 * that goes astray reaches a user, so the others wait for the first.
 */
#include <poll.h>

#include "base/random.h"
#include "base/text/letter_case.h"
#include "base/text/printable.h"
#include "cmd/cutover/cutover.h"
#include "cmd/cutover/smtp_probe.h"
#include "server/accounts/foreign/move_guard.h"

#define NOTE_MTA "mta" /* the value of --mta, once its probes have arrived */
#define NOTE_PROBE_TO "probe-to"
#define NOTE_CLIENTS "clients"
#define NO_MTA "none"

#define RECIPIENTS_MAX 5 /* that are offered for one domain */
#define PROBES_AT_ONCE 50
#define WAIT_DEFAULT_S 30
#define WAIT_MAX_S 3600
#define POLL_MS 250

struct probing {
	struct cutover *run;
	const char *mta;
	struct io_place place;
	uint64_t wait_s;
	json_t *domains; /* an array of addresses for each */
	json_t *awaited; /* the recipient of each probe, by its note */
	size_t seen;
	bool went_astray;
};

/* ---- recipients ---- */

/* It goes into SMTP commands, and its domain into a shell's. */
static bool is_plain_address(struct slice address)
{
	size_t at = slice_find(address, '@');
	struct slice domain;

	if (at == 0 || at + 1 >= address.len ||
	    printable_span(address) < address.len)
		return false;
	domain = slice_from(address, at + 1);
	for (size_t i = 0; i < address.len; i++)
		if (strchr(" <>\"\\,;()[]:", address.data[i]))
			return false;
	for (size_t i = 0; i < domain.len; i++)
		if (strchr("@'`$!{}=&|#%*?/", domain.data[i]))
			return false;
	return true;
}

static bool add_recipient(struct probing *probing, struct slice name)
{
	const char *domain = ctl_text(cutover_settings(probing->run), "domain");
	struct buf address = { 0 };
	struct buf key = { 0 };
	json_t *list;
	bool is_plain;

	buf_add_slice(&address, name);
	if (slice_find(name, '@') == name.len)
		buf_printf(&address, "@%s", domain);
	is_plain = is_plain_address(buf_slice(&address));
	if (is_plain) {
		letter_case_fold(slice_str(strchr(buf_cstr(&address), '@') + 1),
				 &key);
		if (!json_object_get(probing->domains, buf_cstr(&key)))
			field_set(probing->domains, buf_cstr(&key),
				  json_array());
		list = json_object_get(probing->domains, buf_cstr(&key));
		if (json_array_size(list) < RECIPIENTS_MAX)
			field_append(list, buf_slice(&address));
	}
	buf_fini(&address);
	buf_fini(&key);
	return is_plain;
}

/* The addresses of --probe-to replace the users of their domains. */
static bool find_recipients(struct probing *probing, const char *probe_to)
{
	struct cutover *run = probing->run;
	json_t *chosen;

	for (struct slice rest = slice_str(probe_to); rest.len > 0;) {
		struct slice address = slice_cut(&rest, ',');

		if (add_recipient(probing, address))
			continue;
		run->error = arena_printf(&run->arena,
					  "--probe-to: \"%.*s\" is no address",
					  SLICE_FMT(address));
		return false;
	}
	chosen = json_deep_copy(probing->domains);
	FIELD_EACH_KEY (run->users, it) {
		const char *name = json_object_iter_key(it);

		if (field_is(run->users, name, "old") ||
		    field_is(run->users, name, "moved"))
			(void)add_recipient(probing, slice_str(name));
	}
	json_object_update(probing->domains, chosen);
	json_decref(chosen);
	return true;
}

/* ---- probes ---- */

static bool send_probe(struct probing *probing, const char *domain)
{
	struct cutover *run = probing->run;
	struct smtp_probe probe = {
		.mta = &probing->place,
		.hostname = ctl_text(cutover_settings(run), "hostname"),
		.id = arena_printf(
			&run->arena, "%016llx%016llx",
			(unsigned long long)random_u64(random_secure()),
			(unsigned long long)random_u64(random_secure())),
		.recipients = json_object_get(probing->domains, domain),
	};
	const char *note =
		arena_printf(&run->arena, MOVE_NOTE_PROBE "%s", probe.id);
	enum smtp_probe_result result;
	struct buf why = { 0 };
	bool ok = true;

	if (!cutover_set_note(run, note, MOVE_PROBE_SENT))
		return false;
	result = smtp_probe_send(&probe, &why);
	if (result == SMTP_PROBE_SENT) {
		field_set(probing->awaited, note, probe.recipient);
	} else if (result == SMTP_PROBE_NO_RECIPIENT) {
		cutover_warn(run,
			     "%s is not probed: %s refuses %s (%s); name "
			     "an active user with --probe-to",
			     domain, probing->mta, probe.recipient,
			     buf_cstr(&why));
		ok = cutover_set_note(run, note, "");
	} else {
		run->error = arena_printf(&run->arena,
					  "%s takes no probe for %s: %s",
					  probing->mta, domain, buf_cstr(&why));
		ok = false;
	}
	buf_fini(&why);
	return ok;
}

static bool take_seen(struct probing *probing)
{
	struct cutover *run = probing->run;
	json_t *notes = json_copy(probing->awaited);
	bool ok = cutover_refresh(run);

	FIELD_EACH_KEY (notes, it) {
		const char *note = json_object_iter_key(it);

		if (!ok ||
		    strcmp(cutover_note(run, note), MOVE_PROBE_SEEN) != 0)
			continue;
		ok = cutover_set_note(run, note, "");
		json_object_del(probing->awaited, note);
		probing->seen++;
	}
	json_decref(notes);
	return ok;
}

/* The note of a missing probe stays, so that it is not stored if it is late. */
static bool await_probes(struct probing *probing)
{
	struct cutover *run = probing->run;
	uint64_t polls = probing->wait_s * 1000 / POLL_MS;
	void *missing;

	for (uint64_t i = 0; i < polls && json_object_size(probing->awaited);
	     i++) {
		(void)poll(NULL, 0, POLL_MS);
		if (!take_seen(probing))
			return false;
		ctl_draw_progress(run->ctl, i, polls, "waiting for a probe");
	}
	ctl_end_progress(run->ctl);
	missing = json_object_iter(probing->awaited);
	if (!missing)
		return true;
	probing->went_astray = true;
	run->error = arena_printf(
		&run->arena,
		"%s took a probe for %s, but it has not reached the cluster in "
		"%llu s; look for %s" MOVE_PROBE_SUFFIX " in that MTA's log",
		probing->mta,
		json_string_value(json_object_iter_value(missing)),
		(unsigned long long)probing->wait_s,
		json_object_iter_key(missing) + strlen(MOVE_NOTE_PROBE));
	return false;
}

static bool probe_mta(struct probing *probing, struct slice mta)
{
	struct cutover *run = probing->run;

	probing->mta = arena_dup(&run->arena, mta.data, mta.len);
	probing->seen = 0;
	if (io_place_parse(mta, &probing->place) || probing->place.local ||
	    !probing->place.host[0]) {
		run->error = "--mta takes HOST:PORT, as in mx.example.org:25, "
			     "or " NO_MTA;
		return false;
	}
	FIELD_EACH_KEY (probing->domains, it) {
		if (!send_probe(probing, json_object_iter_key(it)))
			return false;
		if ((probing->seen == 0 ||
		     json_object_size(probing->awaited) == PROBES_AT_ONCE) &&
		    !await_probes(probing))
			return false;
	}
	if (!await_probes(probing))
		return false;
	if (probing->seen == 0)
		run->error = arena_printf(
			&run->arena, "%s refuses every recipient of a probe",
			probing->mta);
	return probing->seen > 0;
}

/* ---- the steps ---- */

static enum cutover_state probe_mtas(struct probing *probing, const char *mtas)
{
	struct cutover *run = probing->run;
	size_t domains = json_object_size(probing->domains);
	size_t fewest = domains;
	struct slice rest = slice_str(mtas);

	if (domains == 0 && run->unlisted)
		return cutover_ask_for_users(run);
	if (domains == 0)
		return cutover_say(run, CUTOVER_FAILED,
				   "no user has a mail address; name one with "
				   "--probe-to");
	do {
		if (probe_mta(probing, slice_cut(&rest, ','))) {
			fewest =
				probing->seen < fewest ? probing->seen : fewest;
			continue;
		}
		if (probing->went_astray)
			cutover_instruct_postfix(run, probing->domains);
		run->next = arena_printf(&run->arena, "--mta %s", mtas);
		return cutover_fail(run);
	} while (rest.len > 0);
	return cutover_say(run,
			   fewest < domains ? CUTOVER_WARNING : CUTOVER_DONE,
			   "%s delivers through the cluster (%zu of %zu "
			   "domains probed)",
			   mtas, fewest, domains);
}

/* The option, or else its value in an earlier run. */
static const char *option_or_note(struct cutover *run, enum ctl_option_id id,
				  const char *note)
{
	const char *given = cutover_option(run, id);

	return arena_printf(&run->arena, "%s",
			    given ? given : cutover_note(run, note));
}

/* Users are about to move, so probes that arrived earlier are repeated. */
static enum cutover_state check_mail(struct probing *probing, const char *mtas)
{
	struct cutover *run = probing->run;
	bool is_noted = strcmp(mtas, cutover_note(run, NOTE_MTA)) == 0;

	if (strcmp(mtas, NO_MTA) == 0)
		return cutover_say(run, CUTOVER_WARNING,
				   "not checked, because of --mta " NO_MTA);
	if (*mtas && !cutover_is_dry(run) &&
	    (cutover_option(run, OPT_CUTOVER_MTA) || cutover_may_move(run)))
		return probe_mtas(probing, mtas);
	if (*mtas && is_noted)
		return cutover_say(
			run, CUTOVER_DONE,
			"%s delivered its probes through the cluster", mtas);
	if (json_object_size(probing->domains) == 0 && run->unlisted)
		return cutover_ask_for_users(run);
	cutover_instruct_postfix(run, probing->domains);
	run->next = json_object_size(probing->domains) > 0
			    ? "--mta HOST:25"
			    : "--mta HOST:25 --probe-to ADDRESS";
	return cutover_say(run, CUTOVER_TO_DO,
			   "no probe has shown that the MTA delivers here");
}

enum cutover_state cutover_probe_mail(struct cutover *run)
{
	const char *mtas = option_or_note(run, OPT_CUTOVER_MTA, NOTE_MTA);
	const char *to =
		option_or_note(run, OPT_CUTOVER_PROBE_TO, NOTE_PROBE_TO);
	const char *wait = cutover_option(run, OPT_CUTOVER_PROBE_WAIT);
	struct probing probing = { .run = run, .wait_s = WAIT_DEFAULT_S };
	enum cutover_state state;

	if (wait &&
	    (!slice_to_u64(slice_str(wait), WAIT_MAX_S, &probing.wait_s) ||
	     probing.wait_s == 0))
		return cutover_say(run, CUTOVER_FAILED,
				   "--probe-wait takes a number from 1 to %d",
				   WAIT_MAX_S);
	probing.domains = json_object();
	probing.awaited = json_object();
	state = find_recipients(&probing, to) ? check_mail(&probing, mtas)
					      : cutover_fail(run);
	json_decref(probing.domains);
	json_decref(probing.awaited);
	if (probing.went_astray && !cutover_set_note(run, NOTE_MTA, ""))
		return cutover_fail(run);
	if ((state == CUTOVER_DONE || state == CUTOVER_WARNING) &&
	    (!cutover_set_note(run, NOTE_MTA, mtas) ||
	     !cutover_set_note(run, NOTE_PROBE_TO, to)))
		return cutover_fail(run);
	return state;
}

/* No server can see the clients that go past it. */
enum cutover_state cutover_confirm_clients(struct cutover *run)
{
	if (cutover_may_move(run) &&
	    !cutover_set_note(run, NOTE_CLIENTS, "yes"))
		return cutover_fail(run);
	if (*cutover_note(run, NOTE_CLIENTS))
		return cutover_say(run, CUTOVER_DONE, "confirmed with --move");
	cutover_instruct_clients(run);
	run->next = "--move";
	return cutover_say(run, CUTOVER_TO_DO,
			   "they must all connect to the cluster");
}
