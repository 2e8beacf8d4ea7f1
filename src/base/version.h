/*
 * Versions of Murder. PACKAGE_VERSION is 0.LEVEL.PATCH, where LEVEL is the
 * feature level; test/version checks that.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define VERSION_TEXT_MAX 31

/*
 * The version of every release below FEATURE_VERSIONS. The search index and the
 * sort cache keep this text in their fingerprints, so their files stay valid.
 */
#define VERSION_UNNUMBERED "0.1.0"

#endif
