/*
 * Between resources and the .ics and .vcf files that programs export, which
 * hold many objects and often break the rules.
 */
#ifndef VOBJECT_FILE_H
#define VOBJECT_FILE_H

#include "base/buf.h"
#include "vobject/vobject.h"

/*
 * What a file holds, judged by its first bytes: VOBJECT_CARD, VOBJECT_EVENT for
 * any iCalendar data, or VOBJECT_NONE.
 */
enum vobject_kind vobject_file_kind(struct slice start);

/* Appends the calendar's X-WR-CALNAME, if the start of the file has one. */
void vobject_file_title(struct slice file, struct buf *out);

/* The same for the first of these properties, separated by spaces. */
void vobject_file_property(struct slice file, const char *names,
			   struct buf *out);

/* Appends a value for calendar-timezone. False: the zone is unknown. */
bool vobject_timezone_write(struct slice tzid, struct buf *out);

/* Appends the TZID of such a value, if it has one. */
void vobject_timezone_name(struct slice timezone, struct buf *out);

/* How the warning about an earlier revision of an object starts. */
#define VOBJECT_SUPERSEDED "left out: "

/* Arguments are borrowed. Lines are those of the file. */
struct vobject_file_handler {
	/* A valid resource. Returns false to stop. */
	bool (*object)(void *arg, struct slice text,
		       const struct vobject_summary *summary, unsigned line,
		       size_t total);
	/* `lost`: something is left out. Otherwise it is a warning. */
	void (*problem)(void *arg, unsigned line, const char *text, bool lost);
	void *arg;
};

/*
 * Cuts a file into resources, in UTF-8 with CRLF. Overrides join their master,
 * each object gets the VTIMEZONEs that it uses, METHOD is dropped and vCard 2.1
 * becomes 3.0. A missing UID is derived from the content, so it is the same
 * each time. `total` is the number of objects, valid or not.
 */
void vobject_file_split(struct slice file,
			const struct vobject_file_handler *handler);

/* Joins calendar objects into one VCALENDAR. */
struct vobject_join;

struct vobject_join *vobject_join_new(void);

/* Names the calendar's time zone in X-WR-TIMEZONE, unless `tzid` is empty. */
void vobject_join_set_zone(struct vobject_join *join, struct slice tzid);

/* ERR_INVALID: `text` cannot be parsed, and is left out. */
must_use enum err vobject_join_add(struct vobject_join *join,
				   struct slice text);

/* Appends the file and frees `join`. `title` may be empty. */
void vobject_join_finish(struct vobject_join **joinp, struct slice title,
			 struct buf *out);

/*
 * Instead of the last two, for a file of any size: its head, and then each
 * object, after those of its time zones that are new. The caller ends the file
 * with END:VCALENDAR. ERR_LIMIT: above VOBJECT_JOIN_ZONES_BYTES.
 */
void vobject_join_begin(struct vobject_join *join, struct slice title,
			struct buf *out);
must_use enum err vobject_join_stream(struct vobject_join *join,
				      struct slice text, struct buf *out);

/* Memory for the names of a streamed file's time zones: about 10,000. */
#define VOBJECT_JOIN_ZONES_BYTES (1u << 20)

/* What a stream has to remember as bytes, and a new join that goes on with it.
 */
void vobject_join_pack(const struct vobject_join *join, struct buf *out);
struct vobject_join *vobject_join_unpack(struct slice bytes);

/* `*joinp` may be NULL. */
void vobject_join_free(struct vobject_join **joinp);

#endif
