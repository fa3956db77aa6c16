/* The request goes through the data directory, because a cluster without a leader checks no API
 * key. */
#include "node/tools/proceed.h"

#include "node/datadir/datadir.h"
#include "node/datadir/proceed_request.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { POLL_MS = 20, REPLY_BYTES = 1024 };

static enum exit_status request_run(const struct config *config, int dir_fd, uint32_t absent)
{
    const uint32_t id = config_self(config)->id;
    const int fd = dir_fd >= 0 ? proceed_request_open(dir_fd, absent) : -1;
    if (fd < 0) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", config->data, strerror(errno));
        return EXIT_DISK;
    }
    for (uint32_t ms = 0; ms < PROCEED_ANSWER_MS && !proceed_request_is_taken(fd); ms += POLL_MS) {
        (void)usleep(POLL_MS * 1000);
    }
    char loss[REPLY_BYTES] = ""; /* it stays empty if the wait puts no payment at risk */
    (void)!read(fd, loss, sizeof(loss) - 1);
    if (!proceed_request_close(dir_fd, absent, fd)) {
        (void)fprintf(stderr,
                      "payledgerd: node %u is not running, or is not waiting for node %u: nothing "
                      "was changed. `payledger status` shows which node waits for which\n",
                      id, absent);
        return EXIT_AGAIN;
    }
    (void)printf("node %u and its peers go on without node %u: see "
                 "docs/operations/recovery.md#go-on-without-a-node for the next steps\n",
                 id, absent);
    if (loss[0] != '\0') {
        (void)printf("%s\n", loss);
    }
    return EXIT_DONE;
}

enum exit_status proceed_run(const struct config *config, uint32_t absent)
{
    char error[DATADIR_ERROR_BYTES];
    enum identity_place place = IDENTITY_UNKNOWN;
    const enum status status = datadir_look(config, &place, error, sizeof(error));
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return datadir_exit(status);
    }
    const int dir_fd = open(config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum exit_status result = request_run(config, dir_fd, absent);
    if (dir_fd >= 0) {
        (void)close(dir_fd);
    }
    return result;
}
