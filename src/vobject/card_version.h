/*
 * Conversion between vCard 3.0 (RFC 2426) and 4.0 (RFC 6350, appendix A).
 */
#ifndef VOBJECT_CARD_VERSION_H
#define VOBJECT_CARD_VERSION_H

#include "base/buf.h"
#include "base/slice.h"

/*
 * Appends the card in `version`, 3 or 4. False, and nothing is appended: it has
 * that version already, or is no card.
 */
bool vcard_convert(struct slice text, unsigned version, struct buf *out);

#endif
