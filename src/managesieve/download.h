/*
 * Downloads all scripts of a user from another server, on a connection that is
 * logged in. Pure.
 */
#ifndef MANAGESIEVE_DOWNLOAD_H
#define MANAGESIEVE_DOWNLOAD_H

#include "managesieve/wire.h"

#define DOWNLOAD_SCRIPTS_MAX 256
#define DOWNLOAD_BYTES_MAX (16 * 1024 * 1024) /* of all of them */

struct downloaded_script {
	struct slice name;
	struct slice text;
	bool active;
	bool refused; /* the server lists it, but does not give it */
};

struct download {
	struct buf out;    /* for the server; the driver sends and clears it */
	bool done;         /* also after a failure */
	const char *error; /* static; NULL: none */
	struct downloaded_script scripts[DOWNLOAD_SCRIPTS_MAX];
	size_t count;

	/* private */
	struct arena arena;
	struct literal_frame frame;
	size_t asked; /* GETSCRIPT commands so far */
};

/* `download` is zeroed. Writes the first command. */
void download_start(struct download *download);

/* Takes all of `in`. */
void download_feed(struct download *download, struct slice in);

/* Frees its memory. */
void download_fini(struct download *download);

#endif
