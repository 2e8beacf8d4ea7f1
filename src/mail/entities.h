/*
 * The character references that a fuzzy search decodes. Previews know fewer
 * (html.h).
 */
#ifndef MAIL_ENTITIES_H
#define MAIL_ENTITIES_H

#include "base/slice.h"

#define MAIL_ENTITY_NAME_MAX 24 /* bytes between "&" and ";" */

/*
 * The character that a name or a number stands for; 0: none. As in browsers,
 * only numbers and the names of Latin-1 count without a ";".
 */
uint32_t mail_entity(struct slice name, bool has_semicolon);

#endif
