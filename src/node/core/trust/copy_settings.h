/*
 * The directory's settings about copies (docs/design/copies.md). Backups leave
 * them out.
 */
#ifndef NODE_CORE_TRUST_COPY_SETTINGS_H
#define NODE_CORE_TRUST_COPY_SETTINGS_H

#define COPY_SETTING_PREFIX "copy."

/* Present: nothing is sent to other servers. */
#define COPY_SETTING_OUTBOUND "copy.outbound"
#define COPY_OUTBOUND_OFF "off"

/* The cluster of which this one is a detached copy or a drill. */
#define COPY_SETTING_OF "copy.of"

/* This cluster's own id, once a detach has written the two above. */
#define COPY_SETTING_DETACHED "copy.detached"

/* The highest era of any member's home, in decimal. */
#define COPY_SETTING_ERA "copy.era"

#endif
