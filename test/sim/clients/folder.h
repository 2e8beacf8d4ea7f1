/*
 * Directories of the machine, for templates and their copies.
 */
#ifndef TEST_SIM_FOLDER_H
#define TEST_SIM_FOLDER_H

void folder_make(const char *path);

/* With all below it; holes of files stay holes. `to` is made. */
void folder_copy(const char *from, const char *to);

/* With all below it; nothing happens if it is not there. */
void folder_remove(const char *path);

#endif
