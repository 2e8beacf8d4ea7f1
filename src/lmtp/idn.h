/*
 * The two forms of an internationalized domain name (RFC 5890): Unicode, as in
 * "bücher.example", and ASCII, as in "xn--bcher-kva.example". An MTA passes on
 * whichever form the sender used. Pure.
 */
#ifndef LMTP_IDN_H
#define LMTP_IDN_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

#define IDN_LABEL_MAX 63 /* bytes in ASCII form; RFC 1035 section 2.3.4 */

/*
 * Appends the other form of `domain`, in lower case. False, with `out`
 * unchanged, if the domain is plain ASCII or a label cannot be converted.
 */
bool idn_add_other_form(struct slice domain, struct buf *out);

#endif
