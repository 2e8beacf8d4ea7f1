/*
 * Versions of Murder. PACKAGE_VERSION is 0.LEVEL.PATCH, where LEVEL is the
 * feature level; test/version checks that.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define VERSION_TEXT_MAX 31

/* In the fingerprints of the search index and the sort cache; never changes. */
#define VERSION_UNNUMBERED "0.1.0"

#endif
