/*
 * The script that the account page and the administrator's page share, ended by
 * a 0 byte. local.mk generates it.
 */
#ifndef SERVER_WEB_PAGE_FILES_H
#define SERVER_WEB_PAGE_FILES_H

extern const unsigned char page_files_file_clicks[];
extern const unsigned char page_files_file_ending[];
extern const unsigned char page_files_file_server[];

#endif
