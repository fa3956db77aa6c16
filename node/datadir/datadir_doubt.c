/* The marker file `doubt`. Earlier releases only test whether it exists. */
#include "node/datadir/datadir.h"

#include "node/datadir/note.h"

#include <errno.h>
#include <unistd.h>

static const struct note_kind note_doubt = {.name = "doubt", .magic = "paylDOUB", .version = 1};
static const uint8_t VOTE_IS_INTACT = 1;

enum status datadir_doubt_write(struct datadir *dir)
{
    return note_write(datadir_fd(dir), &note_doubt, "", 0);
}

enum status datadir_doubt_write_log_only(struct datadir *dir)
{
    return note_write(datadir_fd(dir), &note_doubt, &VOTE_IS_INTACT, sizeof(VOTE_IS_INTACT));
}

bool datadir_is_doubted(const struct datadir *dir)
{
    return faccessat(datadir_fd(dir), note_doubt.name, F_OK, 0) == 0 || errno != ENOENT;
}

bool datadir_doubts_log_only(const struct datadir *dir)
{
    struct buffer payload;
    buffer_init(&payload, NOTE_BYTES_MAX);
    const bool is_log_only = note_read(datadir_fd(dir), &note_doubt, &payload) == STATUS_OK &&
                             payload.size == 1 && payload.data[0] == VOTE_IS_INTACT;
    buffer_deinit(&payload);
    return is_log_only;
}

enum status datadir_doubt_remove(struct datadir *dir)
{
    return note_remove(datadir_fd(dir), &note_doubt);
}
