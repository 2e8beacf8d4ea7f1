/*
 * Reads the lines of an exported file and brings them into today's syntax.
 */
#ifndef VOBJECT_REPAIR_H
#define VOBJECT_REPAIR_H

#include "mail/charset.h"
#include "vobject/content.h"

#define VREPAIR_FOLD_MIN 72 /* bytes */
#define VREPAIR_FOLD_MAX 78

struct vrepair {
	struct vreader reader;
	struct arena *arena;
	bool old_card;     /* the caller sets it within a vCard 2.1 */
	bool old_calendar; /* and this within a vCalendar 1.0 */

	/* Of the last line. Each kind of guess is reported once. */
	const char *doubt; /* about its character set; or NULL */
	bool damaged;      /* characters were lost */
	bool guessed, overruled;
	size_t width; /* bytes of its last physical line */

	struct mail_charsets charsets;
	struct buf file, raw, line, value;
};

void vrepair_init(struct vrepair *repair, struct arena *arena,
		  struct slice file);
void vrepair_fini(struct vrepair *repair);

/*
 * The next line, unfolded, in UTF-8 and without quoted-printable. It lives as
 * long as the arena, the file and `repair`. False at the end.
 */
bool vrepair_next(struct vrepair *repair, struct slice *text_r,
		  unsigned *line_r);

/* Whether the last physical line is as long as programs make a folded one. */
static inline bool vrepair_was_full(const struct vrepair *repair)
{
	return repair->width >= VREPAIR_FOLD_MIN &&
	       repair->width <= VREPAIR_FOLD_MAX;
}

#endif
