/*
 * APPEND and REPLACE (RFC 9051 section 6.3.12, RFC 3502, 3516, 4469, 6855,
 * 8508), in pieces.
 *
 *   A1 APPEND saved (\Seen) {5}  message  SP {7}  message  (end)
 *            `------ piece 1 --'         `-2--'            `-3-'
 *
 * Each piece ends in a literal or in the end of the command. Where the reading
 * of a piece arrives at its end says what the literal is.
 */
#include "imap/grammar.h"

#include "base/panic.h"
#include "imap/parser.h"

/* A piece is read again after each literal URL in it, so these are short. */
#define LITERAL_URLS_PIECE_MAX (16 * 1024)

/* Within this file, IMAP_PIECE_DONE says that a part of the piece was read. */
struct piece {
	struct imap_scan *scan;
	const struct literal *marker;
	const uint8_t *begin;
	struct imap_append *append;
	const struct imap_append_step **next_step;
};

static enum imap_append_piece fail(struct piece *piece, const char *error)
{
	(void)imap_scan_fail(piece->scan, error);
	return IMAP_PIECE_BAD;
}

/* A place for a literal behind SP or "(": the marker stands right here. */
static bool at_argument(const struct piece *piece)
{
	return piece->marker != NULL && !piece->marker->literal8 &&
	       imap_scan_at_end(piece->scan);
}

static struct imap_append_step *add_step(struct piece *piece,
					 enum imap_append_step_kind kind)
{
	struct imap_append_step *step =
		ARENA_NEW(piece->scan->arena, struct imap_append_step);

	step->kind = kind;
	step->item = piece->append->last;
	*piece->next_step = step;
	piece->next_step = &step->next;
	return step;
}

/* Flags and date, each with its SP, in front of the literal. */
static bool append_options(struct imap_scan *scan,
			   struct imap_append_item *item)
{
	if (imap_scan_peek(scan) == '(' &&
	    (!imap_scan_flag_list(scan, &item->flags) || !imap_scan_sp(scan)))
		return false;
	item->has_date = imap_scan_peek(scan) == '"';
	return !item->has_date ||
	       (imap_scan_date_time(scan, &item->internal_date_s,
				    &item->internal_zone_min) &&
		imap_scan_sp(scan));
}

/* A literal, or UTF8 SP "(" literal8 ")", whose ")" begins the next piece. */
static enum imap_append_piece read_literal(struct piece *piece)
{
	struct imap_append_item *item = piece->append->last;
	struct imap_scan *scan = piece->scan;
	bool utf8;

	if (piece->marker == NULL)
		return fail(piece, "Literal expected");
	utf8 = imap_scan_try_word(scan, "UTF8");
	if (utf8 && !piece->marker->literal8)
		return fail(piece, "UTF8 needs a literal8");
	if (utf8 && (!imap_scan_sp(scan) ||
		     !imap_scan_octet(scan, '(', "\"(\" expected")))
		return IMAP_PIECE_BAD;
	item->form = piece->marker->literal8 ? IMAP_APPEND_LITERAL8
					     : IMAP_APPEND_LITERAL;
	if (utf8)
		item->form = IMAP_APPEND_UTF8;
	item->size = piece->marker->size;
	return imap_scan_end(scan) ? IMAP_PIECE_MESSAGE : IMAP_PIECE_BAD;
}

/* ---- CATENATE ---- */

static enum imap_append_piece read_url(struct piece *piece)
{
	struct imap_scan *scan = piece->scan;
	struct slice url;

	if (!imap_scan_sp(scan))
		return IMAP_PIECE_BAD;
	if (at_argument(piece) && piece->marker->size > IMAP_URL_MAX)
		return fail(piece, "URL too long");
	if (at_argument(piece))
		return scan->pos - piece->begin <= LITERAL_URLS_PIECE_MAX
			       ? IMAP_PIECE_ARGUMENT
			       : fail(piece, "Too many URLs before a literal");
	if (!imap_scan_astring(scan, &url))
		return IMAP_PIECE_BAD;
	if (url.len > IMAP_URL_MAX)
		return fail(piece, "URL too long");
	add_step(piece, IMAP_APPEND_STEP_URL)->url = url;
	return IMAP_PIECE_DONE;
}

static enum imap_append_piece read_part(struct piece *piece)
{
	struct imap_scan *scan = piece->scan;
	struct imap_scan ahead = *scan;

	if (++piece->append->part_count > IMAP_CATENATE_PARTS_MAX)
		return fail(piece, "Too many parts");
	if (imap_scan_try_word(scan, "URL"))
		return read_url(piece);
	if (imap_scan_try_word(&ahead, "UTF8"))
		return read_literal(piece);
	if (!imap_scan_try_word(scan, "TEXT"))
		return fail(piece, "TEXT or URL expected");
	return imap_scan_sp(scan) ? read_literal(piece) : IMAP_PIECE_BAD;
}

/* The parts behind the first one, and the ")". */
static enum imap_append_piece read_more_parts(struct piece *piece)
{
	while (imap_scan_try(piece->scan, ' ')) {
		enum imap_append_piece outcome = read_part(piece);

		if (outcome != IMAP_PIECE_DONE)
			return outcome;
	}
	if (!imap_scan_close(piece->scan))
		return IMAP_PIECE_BAD;
	(void)add_step(piece, IMAP_APPEND_STEP_END);
	return IMAP_PIECE_DONE;
}

/* ---- messages ---- */

static enum imap_append_piece read_message(struct piece *piece)
{
	struct imap_append *append = piece->append;
	struct imap_scan *scan = piece->scan;
	struct imap_append_item *item =
		ARENA_NEW(scan->arena, struct imap_append_item);
	enum imap_append_piece outcome;

	if (append->count == IMAP_APPEND_MAX)
		return fail(piece, "Too many messages");
	if (append->last == NULL)
		append->first = item;
	else
		append->last->next = item;
	append->last = item;
	append->count++;
	(void)add_step(piece, IMAP_APPEND_STEP_BEGIN);
	if (!append_options(scan, item))
		return IMAP_PIECE_BAD;
	item->catenates = imap_scan_try_word(scan, "CATENATE");
	if (!item->catenates)
		return read_literal(piece);
	if (!imap_scan_open(scan))
		return IMAP_PIECE_BAD;
	outcome = read_part(piece);
	return outcome == IMAP_PIECE_DONE ? read_more_parts(piece) : outcome;
}

/* The message that REPLACE removes, with its SP. */
static bool read_replaced(struct imap_scan *scan, struct imap_append *append)
{
	uint64_t number = 0;

	if (!imap_scan_try(scan, '*') &&
	    !imap_scan_number(scan, 1, UINT32_MAX, &number))
		return false;
	append->replaces = (uint32_t)number;
	return imap_scan_sp(scan);
}

static enum imap_append_piece read_first(struct piece *piece, bool replaces)
{
	struct imap_append *append = piece->append;
	struct imap_scan *scan = piece->scan;
	struct slice selected;

	if (!imap_scan_sp(scan) || (replaces && !read_replaced(scan, append)))
		return IMAP_PIECE_BAD;
	if (at_argument(piece))
		return IMAP_PIECE_ARGUMENT;
	if (!imap_scan_mailbox(scan, &append->mailbox) || !imap_scan_sp(scan))
		return IMAP_PIECE_BAD;
	if (!append->local)
		return read_message(piece);
	/* LOCALAPPEND names the frontend's selected mailbox, which is unused.
	 */
	if (at_argument(piece))
		return IMAP_PIECE_ARGUMENT;
	if (!imap_scan_astring(scan, &selected) || !imap_scan_sp(scan))
		return IMAP_PIECE_BAD;
	return read_message(piece);
}

/* The rest of the message whose literal has just ended. */
static enum imap_append_piece read_rest(struct piece *piece)
{
	const struct imap_append_item *item = piece->append->last;

	if (item->form == IMAP_APPEND_UTF8 && !imap_scan_close(piece->scan))
		return IMAP_PIECE_BAD;
	return item->catenates ? read_more_parts(piece) : IMAP_PIECE_DONE;
}

enum imap_append_piece imap_grammar_append(struct imap_scan *scan,
					   struct imap_command *command,
					   const struct literal *marker)
{
	struct imap_append *append = &command->append;
	const struct imap_append before = *append;
	struct piece piece = { scan, marker, scan->pos, append,
			       &append->steps };
	bool replaces = command->kind == IMAP_REPLACE;
	enum imap_append_piece outcome;

	append->steps = NULL;
	outcome =
		before.last ? read_rest(&piece) : read_first(&piece, replaces);
	while (outcome == IMAP_PIECE_DONE &&
	       (marker || !imap_scan_at_end(scan))) {
		if (replaces)
			outcome = fail(&piece, "REPLACE takes one message");
		else if (!marker && imap_scan_peek(scan) != ' ')
			outcome =
				imap_scan_end(scan) ? outcome : IMAP_PIECE_BAD;
		else
			outcome = imap_scan_sp(scan) ? read_message(&piece)
						     : IMAP_PIECE_BAD;
	}
	if (outcome == IMAP_PIECE_ARGUMENT) {
		*append = before;
		if (before.last)
			before.last->next = NULL;
	}
	return outcome;
}
