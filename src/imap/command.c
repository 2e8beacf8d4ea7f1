/*
 * The table of commands: names and the states in which they may come.
 */
#include "imap/command.h"

#include <stdlib.h>

#include "base/attr.h"
#include "base/panic.h"
#include "imap/scan.h"

enum takes_literals {
	TAKES_NO_LITERALS,
	TAKES_LITERALS,
};

enum takes_uid {
	TAKES_NO_UID,
	TAKES_UID,
};

enum hangup {
	HANGUP_FINISH,
	HANGUP_ABANDON,
};

static const struct kind_row {
	const char *name;
	uint32_t states;
	enum takes_literals literals;
	enum takes_uid uid;
	enum imap_updates updates;
	enum hangup hangup;
} kinds[] = {
#define X(name, parse, run, states, literals, uid, updates, hangup, route) \
	{ #name,       IMAP_IN_##states,       TAKES_##literals,           \
	  TAKES_##uid, IMAP_UPDATES_##updates, HANGUP_##hangup },
	IMAP_COMMAND_LIST(X)
#undef X
};

static const struct kind_row *row_of(enum imap_kind kind)
{
	MUST((size_t)kind < ARRAY_LEN(kinds));
	return &kinds[kind];
}

const char *imap_kind_name(enum imap_kind kind)
{
	return row_of(kind)->name;
}

uint32_t imap_kind_states(enum imap_kind kind)
{
	return row_of(kind)->states;
}

bool imap_kind_takes_literals(enum imap_kind kind)
{
	return row_of(kind)->literals == TAKES_LITERALS;
}

bool imap_kind_takes_uid(enum imap_kind kind)
{
	return row_of(kind)->uid == TAKES_UID;
}

enum imap_updates imap_kind_updates(enum imap_kind kind)
{
	return row_of(kind)->updates;
}

bool imap_kind_may_be_abandoned(enum imap_kind kind)
{
	return row_of(kind)->hangup == HANGUP_ABANDON;
}

/* By bisection: the list is sorted, a test sees to it. */
bool imap_kind_find(struct slice name, enum imap_kind *kind_r)
{
	const struct kind_row *row = bsearch(&name, kinds, ARRAY_LEN(kinds),
					     sizeof(*row), imap_word_order);

	if (row)
		*kind_r = (enum imap_kind)(row - kinds);
	return row != NULL;
}
