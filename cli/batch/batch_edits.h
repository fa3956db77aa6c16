/*
 * Was a line of a file paid before, and edited since? Its id follows from what it pays, so an
 * edited line would be paid as a new one. All payments of one name have ids that begin alike: what
 * was posted and is no longer in the file can be found.
 */
#ifndef CLIENT_BATCH_EDITS_H
#define CLIENT_BATCH_EDITS_H

#include "cli/batch/batch_file.h"
#include "cli/console/console.h"

/*
 * Where a posted payment is no longer in the file, each line that is not posted may be what became
 * of it, whatever they have in common; also one that was refused: a further attempt would pay it.
 * CLIENT_DONE: there is no such payment, or no such line. CLIENT_USAGE: both have been printed.
 * Else a message has been printed.
 *
 * file: its ids are derived with this name.
 */
enum client_exit batch_edits_find(struct console *console, const struct batch_file *file,
                                  const char *name);

/*
 * Release ce315c18 derived an id from the name as typed, the line's number and its text. Looks up
 * the first payments of `bytes` under those ids, and prints a message if one exists.
 * file: NULL if it was rejected. The edit that its error suggests would hide the old ids.
 */
enum client_exit batch_old_ids_find(struct console *console, const struct batch_file *file,
                                    struct text name, struct text bytes);

#endif
