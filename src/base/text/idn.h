/*
 * The two forms of an internationalized domain name (RFC 5890): Unicode, as in
 * "bücher.example", and ASCII, as in "xn--bcher-kva.example". They are one
 * domain. Pure, but not for apply, as with letter_case.h.
 */
#ifndef BASE_IDN_H
#define BASE_IDN_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

#define IDN_LABEL_MAX 63 /* bytes in ASCII form; RFC 1035 section 2.3.4 */

/*
 * Appends the other form of `domain`, in lower case. False, with `out`
 * unchanged, if the domain is plain ASCII or a label cannot be converted.
 */
bool idn_add_other_form(struct slice domain, struct buf *out);

/* ASCII without an "xn--" label, so it has no other form. */
bool idn_is_plain(struct slice domain);

/* One more than two, for a domain that has labels of both forms. */
#define IDN_FORMS_MAX 3

struct idn_forms {
	struct slice at[IDN_FORMS_MAX]; /* the first is the domain as given */
	size_t count;
	struct buf text[IDN_FORMS_MAX - 1];
};

/* Borrows `domain`. */
void idn_forms_init(struct idn_forms *forms, struct slice domain);
void idn_forms_fini(struct idn_forms *forms);

/* Appends the one text that all forms of a domain share, in any case. */
void idn_add_key(struct slice domain, struct buf *out);

/* Equal but for case and form. */
bool idn_eq(struct slice a, struct slice b);

#endif
