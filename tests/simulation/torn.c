#include "tests/simulation/torn.h"

#include "base/check.h"
#include "consensus/log/segment.h"

#include <stdio.h>
#include <unistd.h>

enum { MARKER_PATH_BYTES = PATH_BYTES_MAX + 32 };

static void marker_path(const struct process *process, char path[MARKER_PATH_BYTES])
{
    (void)snprintf(path, MARKER_PATH_BYTES, "%s/raft/" SEGMENT_TORN_MARKER, process->config.data);
}

void torn_mark(const struct process *process)
{
    char path[MARKER_PATH_BYTES];
    marker_path(process, path);
    FILE *file = fopen(path, "we");
    assert(file != NULL);
    (void)fclose(file);
    world_note("torn", process->id, 0);
}

void torn_relieve(void)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        const struct process *process = &processes[i];
        const uint64_t id =
            process_serves(process) ? metric_get(&process->node->metrics, METRIC_AWAITED_NODE) : 0;
        const struct process *awaited = id != 0 ? &processes[id - 1] : NULL;
        if (awaited != NULL && (awaited->held || awaited->rotten || awaited->joining)) {
            char path[MARKER_PATH_BYTES];
            marker_path(process, path);
            (void)unlink(path);
        }
    }
}
