/*
 * Versions of Murder. PACKAGE_VERSION is 0.LEVEL.PATCH, where LEVEL is the
 * feature level; test/version checks that.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define VERSION_TEXT_MAX 31

/*
 * Every release below this level has the same version. The search index and the
 * sort cache keep that text in their fingerprints, so their files stay valid.
 */
#define VERSION_NUMBERED_LEVEL 11
#define VERSION_UNNUMBERED "0.1.0"

#endif
