/*
 * The file .mh_sequences, in which an MH folder (nmh, mutt) keeps its flags:
 * lines such as "unseen: 3 7-9", with the numbers of the message files.
 */
#ifndef FORMATS_MH_H
#define FORMATS_MH_H

#include <stdint.h>

#include "formats/flags.h"

/* The messages `first` to `last` have `flag`; but FORMAT_SEEN means unseen. */
typedef void mh_range_visit(void *arg, uint32_t first, uint32_t last,
			    enum format_flag flag);

/* Visits the ranges of the sequences unseen, replied and flagged. */
void mh_sequences(struct slice text, mh_range_visit *visit, void *arg);

#endif
