/*
 * Parses mailto: URIs (mailto.h).
 */
#include "sieve/mailto.h"

#include "base/text/percent.h"
#include "mail/lex.h"
#include "sieve/text.h"

static bool decode(struct slice *text, struct arena *arena)
{
	struct buf plain = { 0 };
	bool is_valid = percent_decode(*text, &plain);

	*text = arena_take(arena, &plain);
	return is_valid;
}

static bool add_recipients(struct sieve_mailto *mailto, struct slice list,
			   bool copy)
{
	while (list.len > 0) {
		size_t n = mailto->recipient_count;

		if (n == SIEVE_NOTIFICATIONS_MAX ||
		    !sieve_address_extract(slice_cut(&list, ','),
					   &mailto->recipients[n].address))
			return false;
		mailto->recipients[n].copy = copy;
		mailto->recipient_count++;
	}
	return true;
}

/* RFC 5436 section 2.7, and the fields that the composer writes itself. */
static bool is_reserved(struct slice name)
{
	static const char *const names[] = {
		"Auto-Submitted", "Bcc",         "Date",       "From",
		"Importance",     "In-Reply-To", "Message-ID", "MIME-Version",
		"Precedence",     "Received",    "References", "Return-Path",
		"Sender",         "X-Priority"
	};

	return slice_index_nocase(name, names, ARRAY_LEN(names)) <
		       ARRAY_LEN(names) ||
	       slice_has_prefix_nocase(name, SLICE_LIT("Content-")) ||
	       slice_has_prefix_nocase(name, SLICE_LIT("Resent-"));
}

static bool add_field(struct sieve_mailto *mailto, struct slice value,
		      struct arena *arena)
{
	struct slice name = slice_cut(&value, '=');

	if (!decode(&name, arena) || !decode(&value, arena) ||
	    !sieve_field_name_valid(name))
		return false;
	if (slice_eq_nocase(name, SLICE_LIT("to")))
		return add_recipients(mailto, value, false);
	if (slice_eq_nocase(name, SLICE_LIT("cc")))
		return add_recipients(mailto, value, true);
	if (slice_eq_nocase(name, SLICE_LIT("subject"))) {
		mailto->subject = value;
	} else if (slice_eq_nocase(name, SLICE_LIT("body"))) {
		mailto->body = value;
	} else if (!is_reserved(name)) {
		if (mailto->field_count == SIEVE_MAILTO_FIELDS_MAX)
			return false;
		mailto->fields[mailto->field_count].name = name;
		mailto->fields[mailto->field_count++].value = value;
	}
	return true;
}

bool sieve_mailto_parse(struct slice uri, struct arena *arena,
			struct sieve_mailto *mailto_r)
{
	struct slice scheme = slice_cut(&uri, ':');
	struct slice to = slice_cut(&uri, '?');

	*mailto_r = (struct sieve_mailto){ .recipient_count = 0 };
	if (!slice_eq_nocase(scheme, SLICE_LIT("mailto")) ||
	    !decode(&to, arena) || !add_recipients(mailto_r, to, false))
		return false;
	while (uri.len > 0) {
		if (!add_field(mailto_r, slice_cut(&uri, '&'), arena))
			return false;
	}
	return mailto_r->recipient_count > 0;
}

bool sieve_mailto_valid(struct slice uri)
{
	struct arena arena = { 0 };
	struct sieve_mailto mailto;
	bool valid = sieve_mailto_parse(uri, &arena, &mailto);

	arena_fini(&arena);
	return valid;
}

bool sieve_mailto_is_named(struct slice method)
{
	return method.len == 0 ||
	       slice_eq_nocase(method, SLICE_LIT("mailto")) ||
	       slice_eq_nocase(method, SLICE_LIT("default"));
}
