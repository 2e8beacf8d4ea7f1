/*
 * Lists of keywords (emails_keywords.h).
 */
#include "cluster/mailgroup/emails/emails_keywords.h"

#include "base/text/ascii.h"

static const struct {
	const char *word;
	uint8_t flag;
} system_flags[] = {
	{ "$seen", MAILGROUP_SEEN },
	{ "$answered", MAILGROUP_ANSWERED },
	{ "$flagged", MAILGROUP_FLAGGED },
	{ "$draft", MAILGROUP_DRAFT },
};

/* Some IMAP clients know these only in their registered spelling. */
static const char *const spellings[] = { "$Forwarded", "$Junk", "$NotJunk",
					 "$Phishing", "$MDNSent" };

#define WORDS_MAX (MAILGROUP_KEYWORDS_MAX + ARRAY_LEN(system_flags))

static uint8_t flag_of(struct slice word)
{
	for (size_t i = 0; i < ARRAY_LEN(system_flags); i++)
		if (slice_eq_nocase(word, slice_str(system_flags[i].word)))
			return system_flags[i].flag;
	return 0;
}

void emails_keywords_field(struct codec *codec, struct slice *list)
{
	size_t names = 0;

	codec_bytes(codec, list, WORDS_MAX * (MAILGROUP_KEYWORD_NAME_MAX + 1));
	if (list->len > 0 && list->data[list->len - 1] != ' ')
		codec_fail(codec, ERR_INVALID);
	for (struct slice rest = *list; rest.len > 0 && !codec->err;) {
		struct slice word = slice_cut(&rest, ' ');

		if (word.len == 0 || word.len > MAILGROUP_KEYWORD_NAME_MAX ||
		    emails_keywords_have(rest, word))
			codec_fail(codec, ERR_INVALID);
		if (!flag_of(word) && ++names > MAILGROUP_KEYWORDS_MAX)
			codec_fail(codec, ERR_LIMIT);
	}
}

bool emails_keywords_have(struct slice list, struct slice word)
{
	while (list.len > 0)
		if (slice_eq_nocase(slice_cut(&list, ' '), word))
			return true;
	return false;
}

static void add_word(struct slice word, struct buf *out)
{
	ascii_add_lower(word, out);
	buf_add_octet(out, ' ');
}

void emails_keywords_add_except(struct slice list, struct slice without,
				struct buf *out)
{
	while (list.len > 0) {
		struct slice word = slice_cut(&list, ' ');

		if (!emails_keywords_have(without, word))
			add_word(word, out);
	}
}

bool emails_keywords_eq(struct slice a, struct slice b)
{
	if (a.len != b.len)
		return false;
	while (a.len > 0)
		if (!emails_keywords_have(b, slice_cut(&a, ' ')))
			return false;
	return true;
}

bool emails_keyword_is_shown(struct slice name)
{
	return ascii_is_word(name, "") && !flag_of(name);
}

void emails_keywords_of_row(const struct mailgroup_row *row,
			    const struct mailgroup_keywords *names,
			    struct buf *out)
{
	for (size_t i = 0; i < ARRAY_LEN(system_flags); i++)
		if (row->flags & system_flags[i].flag)
			add_word(slice_str(system_flags[i].word), out);
	for (unsigned n = 0; keyword_set_next(&row->keywords, &n); n++) {
		struct slice name = mailgroup_keyword_name(names, n);

		if (emails_keyword_is_shown(name))
			add_word(name, out);
	}
}

void emails_keywords_of_email(const struct emails_email *email, struct buf *out)
{
	struct slice tally = email->keywords;
	struct slice word;
	uint32_t count;

	while (emails_tally_next(&tally, &word, &count))
		if (count == email->live || !slice_eq(word, EMAILS_SEEN))
			add_word(word, out);
}

static struct slice spelled(struct slice word)
{
	for (size_t i = 0; i < ARRAY_LEN(spellings); i++)
		if (slice_eq_nocase(word, slice_str(spellings[i])))
			return slice_str(spellings[i]);
	return word;
}

uint8_t emails_keywords_split(struct slice list, struct arena *arena,
			      struct mailgroup_keyword_list *names_r)
{
	struct slice *names =
		arena_zalloc(arena, list.len / 2 + 1, sizeof(*names));
	uint8_t flags = 0;

	*names_r = (struct mailgroup_keyword_list){ .names = names };
	while (list.len > 0) {
		struct slice word = slice_cut(&list, ' ');

		if (flag_of(word))
			flags |= flag_of(word);
		else
			names[names_r->count++] = spelled(word);
	}
	return flags;
}
