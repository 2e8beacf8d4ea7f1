/*
 * The rules of dns_judge.h. A question without an answer counts as one with no
 * records, and then overrules the verdict.
 */
#include "server/web/autoconfig/dns_judge.h"

#include "io/net/network.h"

#define SPF_LOOKUPS_MAX 10 /* RFC 7208 section 4.6.4 */
#define QUESTIONS_MAX 500

#define OK ((struct dns_verdict){ "ok", NULL })
#define MISSING ((struct dns_verdict){ "missing", "DNS has no such record" })
#define WRONG(why) ((struct dns_verdict){ "wrong", (why) })
#define SEVERAL WRONG("there are several such records, so none counts")
#define NO_ADDRESS WRONG("a host that it names has no address")

struct judge {
	const struct dns_question *question;
	struct arena arena;
	unsigned questions;
	struct dns_verdict overruling; /* if it has a state */
	struct slice address;          /* for which SPF is evaluated */
	unsigned spf_lookups;
};

static struct slice ask(struct judge *judge, struct slice name,
			const char *type)
{
	const struct dns_question *question = judge->question;
	struct slice records = SLICE_NONE;
	struct buf out = { 0 };

	if (judge->overruling.state)
		return records;
	if (++judge->questions <= QUESTIONS_MAX &&
	    question->ask(question->arg, name, type, &out))
		records = arena_slice(&judge->arena, buf_slice(&out));
	else
		judge->overruling = DNS_NO_ANSWER;
	buf_fini(&out);
	return records;
}

static struct dns_verdict judge_host(struct judge *judge, struct slice host)
{
	return ask(judge, host, "A").len > 0 || ask(judge, host, "AAAA").len > 0
		       ? OK
		       : NO_ADDRESS;
}

/* ---- hosts ---- */

/* A further MX is fine as a fallback. */
static struct dns_verdict judge_mx(struct judge *judge)
{
	const struct dns_question *question = judge->question;
	struct slice records = ask(judge, question->name, "MX");
	uint64_t own = UINT64_MAX, foreign = UINT64_MAX;

	while (records.len > 0) {
		struct slice host = slice_cut(&records, 0);
		uint64_t preference;

		if (!slice_to_u64(slice_cut(&host, ' '), UINT16_MAX,
				  &preference))
			continue;
		if (slice_eq_nocase(host, question->value))
			own = preference;
		else if (!slice_has_word_nocase(question->mx_hosts, host) &&
			 preference < foreign)
			foreign = preference;
	}
	if (own == UINT64_MAX)
		return MISSING;
	return foreign <= own ? WRONG("another site's MX host is tried before "
				      "this one, or as often")
			      : judge_host(judge, question->value);
}

static struct dns_verdict judge_srv(struct judge *judge)
{
	struct slice records = ask(judge, judge->question->name, "SRV");

	if (records.len == 0)
		return MISSING;
	while (records.len > 0) {
		struct slice place = slice_cut(&records, 0);

		(void)slice_cut(&place, ' '); /* priority */
		(void)slice_cut(&place, ' '); /* weight */
		if (slice_eq_nocase(place, judge->question->value))
			return judge_host(
				judge,
				slice_from(place, slice_find(place, ' ') + 1));
	}
	return WRONG("it names another host or port");
}

/* ---- addresses ---- */

/* Is `judge->address` in one of the networks? Empty `length`: all bits. */
static bool is_among(const struct judge *judge, struct slice networks,
		     struct slice length)
{
	uint64_t bits = slice_has(judge->address, ':') ? 128 : 32;
	struct io_addr own, other;

	if (!io_addr_parse(judge->address, &own) ||
	    (length.len > 0 && !slice_to_u64(length, bits, &bits)))
		return false;
	while (networks.len > 0)
		if (io_addr_parse(slice_cut(&networks, 0), &other) &&
		    other.kind == own.kind &&
		    memcmp(own.ip, other.ip, bits / 8) == 0 &&
		    (bits % 8 == 0 || (own.ip[bits / 8] ^ other.ip[bits / 8]) >>
						      (8 - bits % 8) ==
					      0))
			return true;
	return false;
}

static bool is_of_host(struct judge *judge, struct slice host,
		       struct slice length)
{
	return is_among(
		judge,
		ask(judge, host, slice_has(judge->address, ':') ? "AAAA" : "A"),
		length);
}

/* Does `holds` for each address of the host? `other` is its argument. */
static struct dns_verdict
judge_addresses(struct judge *judge, struct slice host,
		bool (*holds)(struct judge *judge, struct slice other),
		struct slice other, const char *otherwise)
{
	struct slice lists[] = { ask(judge, host, "A"),
				 ask(judge, host, "AAAA") };

	if (lists[0].len + lists[1].len == 0)
		return NO_ADDRESS;
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		while (lists[i].len > 0) {
			judge->address = slice_cut(&lists[i], 0);
			judge->spf_lookups = 0;
			if (!holds(judge, other))
				return WRONG(otherwise);
		}
	return OK;
}

static bool leads_to(struct judge *judge, struct slice host)
{
	return is_of_host(judge, host, SLICE_NONE);
}

/* Address records in its place serve as well. */
static struct dns_verdict judge_cname(struct judge *judge)
{
	const struct dns_question *question = judge->question;

	if (ask(judge, question->name, "CNAME").len == 0 &&
	    judge_host(judge, question->name).problem)
		return MISSING;
	return judge_addresses(judge, question->name, leads_to, question->value,
			       "it leads to another host");
}

/* ---- DKIM and DMARC (RFC 6376 section 3.2) ---- */

/* The value without white space, or `otherwise` if the tag is absent. */
static struct slice tag(struct judge *judge, struct slice record,
			const char *name, const char *otherwise)
{
	while (record.len > 0) {
		struct slice value = slice_cut(&record, ';');
		uint8_t *bare;
		size_t len = 0;

		if (!slice_eq(slice_trim(slice_cut(&value, '=')),
			      slice_str(name)))
			continue;
		bare = arena_zalloc(&judge->arena, value.len + 1, 1);
		for (size_t i = 0; i < value.len; i++)
			if (value.data[i] > ' ')
				bare[len++] = value.data[i];
		return slice_of(bare, len);
	}
	return slice_str(otherwise);
}

static bool is_of_kind(struct judge *judge, struct slice record)
{
	if (judge->question->kind == DNS_SPF)
		return slice_eq_nocase(slice_cut(&record, ' '),
				       SLICE_LIT("v=spf1"));
	return judge->question->kind == DNS_DKIM ||
	       slice_eq(tag(judge, slice_cut(&record, ';'), "v", ""),
			SLICE_LIT("DMARC1"));
}

static struct dns_verdict find_text(struct judge *judge, struct slice name,
				    struct slice *record_r)
{
	struct slice records = ask(judge, name, "TXT");
	unsigned count = 0;

	while (records.len > 0) {
		struct slice record = slice_cut(&records, 0);

		if (is_of_kind(judge, record) && count++ == 0)
			*record_r = record;
	}
	if (count == 0)
		return MISSING;
	return count > 1 ? SEVERAL : OK;
}

static struct dns_verdict judge_dkim(struct judge *judge, struct slice record)
{
	struct slice services = tag(judge, record, "s", "*");

	if (!slice_eq(tag(judge, record, "p", ""), judge->question->value))
		return WRONG("it has another key, or only a part of this one");
	return slice_eq(tag(judge, record, "v", "DKIM1"), SLICE_LIT("DKIM1")) &&
			       slice_eq(tag(judge, record, "k", "rsa"),
					SLICE_LIT("rsa")) &&
			       slice_contains(tag(judge, record, "h", "sha256"),
					      SLICE_LIT("sha256")) &&
			       (slice_has(services, '*') ||
				slice_contains(services, SLICE_LIT("email")))
		       ? OK
		       : WRONG("its tags do not allow rsa-sha256 for mail");
}

static struct dns_verdict judge_dmarc(struct judge *judge, struct slice record)
{
	return slice_has_word_nocase(SLICE_LIT("none quarantine reject"),
				     tag(judge, record, "p", "?"))
		       ? OK
		       : WRONG("it has no valid policy");
}

/* ---- SPF (RFC 7208) ---- */

static bool spf_passes(struct judge *judge, struct slice domain);

static bool overrule(struct judge *judge, struct dns_verdict verdict)
{
	if (!judge->overruling.state)
		judge->overruling = verdict;
	return false;
}

/* Before a term that asks the DNS about `target`. It bounds the recursion. */
static bool may_look_up(struct judge *judge, struct slice target, bool is_known)
{
	if (++judge->spf_lookups > SPF_LOOKUPS_MAX)
		return overrule(judge, WRONG("it needs more than 10 lookups"));
	return (is_known && !slice_has(target, '%')) ||
	       overrule(judge,
			(struct dns_verdict){
				"unknown",
				"macros, ptr and exists are not checked" });
}

static bool is_mechanism(struct slice name, const char *names)
{
	return name.len > 0 && slice_has_word_nocase(slice_str(names), name);
}

/* The term is NAME[:TARGET][/LENGTH][//LENGTH6], without its qualifier. */
static bool spf_matches(struct judge *judge, struct slice domain,
			struct slice term)
{
	struct slice target = slice_cut(&term, '/');
	struct slice name = slice_cut(&target, ':');
	struct slice length = slice_cut(&term, '/');
	struct slice hosts;

	if (is_mechanism(name, "all"))
		return true;
	if (is_mechanism(name, "ip4 ip6"))
		return is_among(judge, target, length);
	target = target.len > 0 ? target : domain;
	if (!may_look_up(judge, target, is_mechanism(name, "a mx include")))
		return false;
	if (is_mechanism(name, "include"))
		return spf_passes(judge, target);
	(void)slice_cut_start(&term, '/');
	length = slice_has(judge->address, ':') ? term : length;
	if (is_mechanism(name, "a"))
		return is_of_host(judge, target, length);
	for (hosts = ask(judge, target, "MX"); hosts.len > 0;) {
		struct slice host = slice_cut(&hosts, 0);

		(void)slice_cut(&host, ' ');
		if (is_of_host(judge, host, length))
			return true;
	}
	return false;
}

static bool spf_passes(struct judge *judge, struct slice domain)
{
	struct slice redirect = SLICE_NONE;
	struct slice terms = SLICE_NONE;

	if (find_text(judge, domain, &terms).problem)
		return overrule(judge, WRONG("it refers to a name that has no "
					     "SPF record, or several"));
	while (terms.len > 0 && !judge->overruling.state) {
		struct slice term = slice_cut(&terms, ' ');
		bool denies = slice_cut_start(&term, '-') ||
			      slice_cut_start(&term, '~') ||
			      slice_cut_start(&term, '?');

		(void)slice_cut_start(&term, '+');
		if (slice_cut_prefix_nocase(&term, SLICE_LIT("redirect=")))
			redirect = term;
		else if (term.len == 0 ||
			 slice_find(term, '=') < slice_find(term, ':'))
			continue;
		else if (spf_matches(judge, domain, term))
			return !denies;
	}
	return redirect.len > 0 && may_look_up(judge, redirect, true) &&
	       spf_passes(judge, redirect);
}

static struct dns_verdict judge_text(struct judge *judge)
{
	const struct dns_question *question = judge->question;
	struct slice hosts = question->mx_hosts;
	struct slice record = SLICE_NONE;
	struct dns_verdict verdict = find_text(judge, question->name, &record);

	if (!verdict.problem && question->kind != DNS_SPF)
		return question->kind == DNS_DKIM ? judge_dkim(judge, record)
						  : judge_dmarc(judge, record);
	while (!verdict.problem && hosts.len > 0)
		verdict = judge_addresses(
			judge, slice_cut(&hosts, ' '), spf_passes,
			question->name,
			"it does not let all addresses of the MX hosts send");
	return verdict;
}

struct dns_verdict dns_judge(const struct dns_question *question)
{
	struct judge judge = { .question = question };
	struct dns_verdict verdict;

	if (question->kind == DNS_MX)
		verdict = judge_mx(&judge);
	else if (question->kind == DNS_SRV)
		verdict = judge_srv(&judge);
	else if (question->kind == DNS_CNAME)
		verdict = judge_cname(&judge);
	else
		verdict = judge_text(&judge);
	arena_fini(&judge.arena);
	return judge.overruling.state ? judge.overruling : verdict;
}
