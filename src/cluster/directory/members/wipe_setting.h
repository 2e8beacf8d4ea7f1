/*
 * The setting that asks all members for a wipe (docs/design/wipe.md). It may
 * be written when the disk is full, and is not backed up.
 */
#ifndef CLUSTER_DIRECTORY_WIPE_SETTING_H
#define CLUSTER_DIRECTORY_WIPE_SETTING_H

#define WIPE_SETTING "wipe.wanted"

#endif
