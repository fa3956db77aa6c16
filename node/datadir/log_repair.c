/*
 * Surveys every segment, finds the last damage among the applied entries, and cuts the log's
 * beginning off after it. The entries that follow are kept, so their indexes must be certain.
 */
#include "node/datadir/log_repair.h"

#include "base/system/log.h"
#include "consensus/log/owner.h"
#include "consensus/log/segment.h"
#include "consensus/raft/snapshot_file.h"
#include "ledger/model/entry.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The whole batches after the last damage in one segment. */
struct run {
    size_t from, to; /* bytes */
    uint64_t count;
    bool follows_damage;
};

struct survey {
    int dir_fd;
    struct segment_list list;
    const struct position *position;
    bool is_applied;
    uint64_t covered; /* the ledger or the snapshot has the entries up to here */
    struct snapshot_meta members;
    bool may_lack_members; /* a lost entry may have changed them */
    bool is_torn;          /* the log's tail may be lost */
    bool fails;
    bool is_repaired;
    struct log_remains remains;
    struct text peer_members;
    bool loads;
    /* The segment that is being read. */
    bool is_open;
    struct run run;
    uint64_t index;      /* of the last entry, unless `is_adrift` */
    bool is_adrift;      /* a damaged header hid how many entries were lost */
    bool saw_adrift;     /* whole entries have followed since */
    int64_t time_ns;     /* of the last entry that has one */
    bool matches;        /* the last entry may be the ledger's newest */
    uint32_t matched;    /* so many in this run may be, */
    uint64_t matched_at; /* the last of them at this count */
};

static void entry_take(void *data, const struct segment_entry *entry)
{
    struct survey *survey = data;
    const struct position *position = survey->position;
    survey->index++;
    survey->run.count++;
    survey->saw_adrift = survey->saw_adrift || survey->is_adrift;
    struct entry_header header;
    struct reader items;
    if (entry->kind == SEGMENT_COMMAND) {
        const enum status status =
            entry_read(entry->bytes.data, entry->bytes.size, &header, &items);
        survey->time_ns = status != STATUS_OK   ? 0
                          : header.time_ns != 0 ? header.time_ns
                                                : survey->time_ns;
        survey->matches = entry->term == position->term && survey->time_ns == position->time_ns;
    } else if (entry->kind == SEGMENT_MEMBERS && !survey->is_adrift &&
               survey->index <= survey->covered) {
        snapshot_meta_update(&survey->members, survey->index, entry->bytes);
    }
    /* A snapshot moves the ledger's index past raft's own entries, so they match too. */
    if (survey->matches) {
        survey->matched++;
        survey->matched_at = survey->run.count;
    }
    if (!survey->is_adrift && survey->index == survey->covered &&
        survey->index > survey->list.snapshot.index && entry->term != position->term) {
        survey->fails = true;
    }
}

/* An open segment does not record its indexes. The ledger's newest entry gives them back. */
static void anchor(struct survey *survey)
{
    if (survey->is_open && survey->is_adrift && survey->matched == 1 &&
        survey->covered == survey->position->index) {
        survey->index = survey->covered + survey->run.count - survey->matched_at;
        survey->is_adrift = false;
    }
}

static bool gap_take(void *data, const struct segment_gap *gap)
{
    struct survey *survey = data;
    anchor(survey);
    const bool is_empty = gap->is_counted && gap->count == 0;
    if (survey->is_open && !survey->is_adrift && survey->index >= survey->covered && !is_empty) {
        survey->is_torn = true;
        survey->fails = survey->fails || gap->state != SEGMENT_TORN;
        return false;
    }
    survey->may_lack_members = survey->may_lack_members || !gap->has_only_commands;
    survey->is_adrift = survey->is_adrift || !gap->is_counted;
    survey->index += gap->count;
    survey->run = (struct run){.from = gap->end, .follows_damage = true};
    survey->time_ns = survey->matched = 0;
    survey->matches = false;
    if (survey->is_open && gap->is_last) {
        survey->is_torn = !gap->is_counted || gap->state == SEGMENT_TORN;
        survey->is_adrift = survey->is_adrift || survey->is_torn;
        survey->may_lack_members = survey->may_lack_members || survey->is_torn;
        survey->fails = survey->fails || gap->state == SEGMENT_CUT;
    }
    return true;
}

/* Gives an open segment its indexes. It has none if `last` is below `first` afterwards. */
static struct run segment_survey(struct survey *survey, struct segment_name *name)
{
    size_t size = 0;
    uint8_t *bytes = segment_load(survey->dir_fd, name->text, &size);
    const bool was_torn = survey->is_torn;
    survey->fails = survey->fails || (bytes == NULL && (name->is_open || errno != EIO));
    survey->is_open = name->is_open;
    survey->run = (struct run){0};
    survey->is_adrift = survey->saw_adrift = false;
    name->first = name->is_open ? survey->index + 1 : name->first;
    survey->index = name->first - 1;
    const struct segment_visitor visitor = {
        .on_entry = entry_take, .on_gap = gap_take, .data = survey};
    const size_t end = segment_salvage(bytes, size, &visitor);
    free(bytes);
    anchor(survey);
    if (name->is_open) {
        /* With nothing whole behind it, the damage is a torn tail that begins before the ledger. */
        survey->fails = survey->fails || (survey->is_adrift && survey->saw_adrift);
        name->last = survey->is_adrift ? survey->covered : survey->index;
        survey->fails = survey->fails || (was_torn && name->last >= name->first);
    } else if (!survey->is_adrift && survey->index != name->last) {
        survey->run = (struct run){.follows_damage = true};
        survey->may_lack_members = true;
    }
    survey->run.to = end;
    survey->index = name->last;
    return survey->run;
}

static void closed_name(uint64_t first, uint64_t last, char text[SEGMENT_NAME_BYTES])
{
    (void)snprintf(text, SEGMENT_NAME_BYTES, "%016llu-%016llu", (unsigned long long)first,
                   (unsigned long long)last);
}

/* libraft derives the indexes of an open segment from files that the repair changes. */
static bool segment_close(int dir_fd, struct segment_name *name, const struct run *run)
{
    if (name->last < name->first) {
        return unlinkat(dir_fd, name->text, 0) == 0;
    }
    const struct segment_name before = *name;
    closed_name(name->first, name->last, name->text);
    name->is_open = false;
    const int fd = openat(dir_fd, before.text, O_WRONLY | O_CLOEXEC);
    const bool is_cut = fd >= 0 && ftruncate(fd, (off_t)run->to) == 0 && fsync(fd) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return is_cut && renameat(dir_fd, before.text, dir_fd, name->text) == 0 && fsync(dir_fd) == 0;
}

/* Writes the run as a closed segment. The segment that it comes from is deleted afterwards. */
static bool run_store(int dir_fd, struct segment_name *name, const struct run *run)
{
    size_t size = 0;
    uint8_t *bytes = segment_load(dir_fd, name->text, &size);
    char text[SEGMENT_NAME_BYTES];
    closed_name(name->last - run->count + 1, name->last, text);
    bool done = bytes != NULL && size >= run->to;
    if (done) {
        const size_t from = run->from - SEGMENT_FORMAT_BYTES;
        put_u64(bytes + from, SEGMENT_FORMAT);
        done = segment_store(dir_fd, text, bytes + from, run->to - from);
    }
    free(bytes);
    return done;
}

static bool snapshot_store(const struct survey *survey, uint64_t index, uint64_t term)
{
    const struct consensus_manifest manifest = {.index = index,
                                                .term = term,
                                                .seq = survey->position->seq,
                                                .digest = survey->position->digest};
    return snapshot_file_write(survey->dir_fd, &survey->list, &manifest, &survey->members);
}

static bool segments_repair(struct survey *survey, struct run *runs, bool has_members)
{
    struct segment_list *list = &survey->list;
    uint64_t lost = 0; /* the entries up to here go */
    size_t damaged = list->count;
    survey->index = list->closed_count == 0 ? list->snapshot.index : 0;
    for (size_t i = 0; i < list->count; i++) {
        struct segment_name *name = &list->names[i];
        if (!name->is_open && name->first > survey->index + 1 &&
            name->first > list->snapshot.index + 1) {
            lost = name->first - 1;
            damaged = list->count;
            survey->may_lack_members = true;
        }
        runs[i] = segment_survey(survey, name);
        if (runs[i].follows_damage && name->last >= name->first) {
            lost = name->last - runs[i].count;
            damaged = i;
        }
    }
    const bool needs_snapshot = lost > list->snapshot.index;
    if ((lost == 0 && damaged == list->count) || lost > survey->covered ||
        survey->index < survey->covered || survey->fails ||
        (needs_snapshot && !has_members &&
         (survey->may_lack_members || survey->members.index == 0))) {
        return true;
    }
    bool done = !survey->is_torn || segment_torn_mark(survey->dir_fd);
    for (size_t i = list->closed_count; i < list->count; i++) {
        done = done && segment_close(survey->dir_fd, &list->names[i], &runs[i]);
    }
    done = done &&
           (!needs_snapshot || snapshot_store(survey, survey->covered, survey->position->term)) &&
           (damaged == list->count || runs[damaged].count == 0 ||
            run_store(survey->dir_fd, &list->names[damaged], &runs[damaged])) &&
           segment_list_delete(list, survey->dir_fd, lost);
    if (done) {
        survey->is_repaired = true;
        log_warn("raft",
                 "repaired the log: applied entries were corrupt or missing, and a snapshot "
                 "replaces the log up to index %llu. Check the disk",
                 (unsigned long long)lost);
    }
    return done;
}

static bool files_repair(struct survey *survey)
{
    const struct consensus_end snapshot = survey->list.snapshot;
    const char *name = survey->list.snapshot_name;
    const uint64_t index = survey->position->index;
    if (index < snapshot.index) {
        return true; /* the node fetches the state first */
    }
    survey->covered = survey->is_applied ? index : snapshot.index;
    const bool has_members = snapshot_meta_read(survey->dir_fd, MEMBERS_FILE, "", &survey->members);
    if (snapshot.index != 0) {
        (void)snapshot_meta_read(survey->dir_fd, name, ".meta", &survey->members);
    }
    if (snapshot.index != 0 && !snapshot_file_is_whole(survey->dir_fd, name)) {
        if (survey->members.index == 0) {
            return true;
        }
        if (!snapshot_store(survey, snapshot.index, snapshot.term)) {
            return false;
        }
        survey->is_repaired = true;
        log_warn("raft", "repaired the corrupt snapshot %s. Check the disk", name);
    }
    struct run *runs = calloc(survey->list.count + 1, sizeof(*runs));
    const bool done = runs != NULL && segments_repair(survey, runs, has_members);
    free(runs);
    return done;
}

static bool snapshot_rewrite(struct survey *survey)
{
    const struct consensus_end snapshot = survey->list.snapshot;
    return snapshot.index == 0 || snapshot.index > survey->position->index ||
           !snapshot_meta_read(survey->dir_fd, survey->list.snapshot_name, ".meta",
                               &survey->members) ||
           snapshot_store(survey, snapshot.index, snapshot.term);
}

static void entry_count(void *data, const struct segment_entry *entry)
{
    (void)entry;
    ((struct run *)data)->count++;
}

/*
 * Returns how many segments come before the first damage. survey->run gets the whole batches of
 * the next one, and survey->index the last entry of them all.
 */
static size_t intact_count(struct survey *survey)
{
    const struct segment_list *list = &survey->list;
    const struct segment_visitor visitor = {.on_entry = entry_count, .data = &survey->run};
    uint64_t closed_last = survey->index = list->snapshot.index;
    for (size_t i = 0; i < list->count; i++) {
        const struct segment_name *name = &list->names[i];
        struct segment_verdict verdict;
        survey->run = (struct run){.from = SEGMENT_FORMAT_BYTES};
        if ((!name->is_open && name->first > survey->index + 1) ||
            segment_read(survey->dir_fd, name->text, &visitor, &verdict) != STATUS_OK) {
            survey->run.count = 0;
            return i;
        }
        survey->run.to = verdict.whole_size;
        survey->index = (name->is_open ? survey->index : name->first - 1) + survey->run.count;
        if (verdict.state != SEGMENT_WHOLE || (!name->is_open && survey->index != name->last)) {
            return i;
        }
        closed_last = name->is_open ? closed_last : name->last;
    }
    if (survey->loads) {
        return list->count;
    }
    /* Open segments have no indexes, so a gap before them is not visible here. */
    survey->index = closed_last;
    survey->run.count = 0;
    return list->closed_count;
}

/*
 * Copies the damaged segment to `aside`, and cuts it after its whole batches. Those stay in the log
 * at every step, since they may be needed to repeat an interrupted cut.
 */
static bool intact_store(const struct survey *survey, const struct segment_name *name,
                         const char *aside)
{
    const int dir_fd = survey->dir_fd;
    size_t size = 0;
    uint8_t *bytes = segment_load(dir_fd, name->text, &size);
    const size_t whole = survey->run.to;
    bool done = bytes != NULL && size >= whole;
    if (done && size > whole) {
        done = segment_store(dir_fd, aside, bytes, size);
        memset(bytes + whole, 0, size - whole);
        done = done && segment_store(dir_fd, name->text, bytes, name->is_open ? size : whole);
    }
    free(bytes);
    if (!done || name->is_open) {
        return done;
    }
    /* The name changes last, because log_repair counts back from it to the damage. */
    char text[SEGMENT_NAME_BYTES];
    closed_name(name->first, survey->index, text);
    return renameat(dir_fd, name->text, dir_fd, text) == 0 && fsync(dir_fd) == 0;
}

/* Whether the log before the first damage can stay: it has the members and reaches the ledger. */
static bool intact_suffices(const struct survey *survey, size_t intact)
{
    return survey->index != 0 && survey->index >= survey->list.snapshot.index &&
           survey->index >= survey->position->index &&
           (survey->loads || intact < survey->list.count);
}

static bool abandon_survey(struct survey *survey)
{
    const struct position *position = survey->position;
    const struct segment_list *list = &survey->list;
    const uint64_t term = log_owner_term(survey->dir_fd);
    const bool has_members = snapshot_meta_read(survey->dir_fd, MEMBERS_FILE, "", &survey->members);
    const bool can_begin_anew = position->index > list->snapshot.index
                                    ? position->term != 0
                                    : list->snapshot.index == 0 || list->count > 0;
    const bool keeps = intact_suffices(survey, intact_count(survey));
    const bool needs_members = position->index > list->snapshot.index || list->snapshot.index == 0;
    survey->remains.term = (keeps || can_begin_anew) && term >= position->term ? term : 0;
    survey->remains.lacks_members = !keeps && needs_members && !has_members;
    survey->remains.members = snapshot_meta_count(&survey->members);
    return true;
}

/* Without segments, a log needs a snapshot or a first entry that names the members. */
static bool beginning_store(struct survey *survey)
{
    const struct position *position = survey->position;
    const struct snapshot_meta *members = &survey->members;
    if (survey->list.snapshot.index != 0 && position->index <= survey->list.snapshot.index) {
        return true;
    }
    if (!snapshot_meta_read(survey->dir_fd, MEMBERS_FILE, "", &survey->members)) {
        return false;
    }
    return position->index != 0
               ? snapshot_store(survey, position->index, position->term)
               : segment_store_first(survey->dir_fd, members->bytes + META_HEADER_BYTES,
                                     members->size - META_HEADER_BYTES);
}

/* The newest segment goes first, so an interruption leaves the beginning of the same log. */
static bool segments_abandon(struct survey *survey)
{
    const struct segment_list *list = &survey->list;
    const size_t intact = intact_count(survey);
    const bool keeps = intact_suffices(survey, intact);
    char aside[SEGMENT_NAME_BYTES + sizeof("lost-")];
    /* A whole log that only ends before the ledger must not be left empty by an interruption. */
    const bool is_whole = !keeps && survey->loads && intact == list->count && survey->index != 0 &&
                          survey->position->index > list->snapshot.index;
    bool done = !is_whole || beginning_store(survey);
    for (size_t i = list->count; done && i-- > (keeps ? intact : 0);) {
        (void)snprintf(aside, sizeof(aside), "lost-%s", list->names[i].text);
        if (keeps && i == intact && survey->run.count != 0) {
            return intact_store(survey, &list->names[i], aside);
        }
        done = renameat(survey->dir_fd, list->names[i].text, survey->dir_fd, aside) == 0 &&
               fsync(survey->dir_fd) == 0;
    }
    return done && (keeps || is_whole || beginning_store(survey));
}

/* Without its .meta file, a snapshot does not count. */
static bool snapshots_abandon(struct survey *survey)
{
    struct segment_list *list = &survey->list;
    bool done = true;
    while (done && list->snapshot.index > survey->position->index) {
        char aside[SEGMENT_NAME_BYTES + sizeof("lost-.meta")];
        (void)snprintf(aside, sizeof(aside), "lost-%s.meta", list->snapshot_name);
        done = renameat(survey->dir_fd, aside + strlen("lost-"), survey->dir_fd, aside) == 0 &&
               fsync(survey->dir_fd) == 0;
        segment_list_close(list);
        done = done && segment_list_open(list, survey->dir_fd) == STATUS_OK;
    }
    return done;
}

/* libraft ignores the changes of members up to the index that a snapshot states for them. */
static bool members_rewind(struct survey *survey)
{
    struct snapshot_meta own = {0};
    const uint64_t index = survey->position->index > 0 ? survey->position->index : 1;
    if (!snapshot_meta_read(survey->dir_fd, MEMBERS_FILE, "", &own) || own.index <= index) {
        return true;
    }
    struct text file = survey->peer_members;
    if (file.size == 0) {
        const struct text members = {(const char *)own.bytes + META_HEADER_BYTES,
                                     own.size - META_HEADER_BYTES};
        snapshot_meta_update(&survey->members, index, members);
        file = (struct text){(const char *)survey->members.bytes, survey->members.size};
    }
    return segment_store(survey->dir_fd, MEMBERS_FILE, (const uint8_t *)file.data, file.size);
}

static bool survey_run(const char *raft_path, struct survey *survey,
                       bool (*run)(struct survey *survey))
{
    survey->dir_fd = open(raft_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (survey->dir_fd < 0) {
        return true;
    }
    const bool done = segment_list_open(&survey->list, survey->dir_fd) != STATUS_OK || run(survey);
    segment_list_close(&survey->list);
    (void)close(survey->dir_fd);
    return done;
}

bool log_repair(const char *raft_path, const struct position *position, bool is_applied,
                bool *is_repaired)
{
    struct survey survey = {.position = position, .is_applied = is_applied};
    const bool done = survey_run(raft_path, &survey, files_repair);
    *is_repaired = survey.is_repaired;
    return done;
}

bool log_snapshot_rewrite(const char *raft_path, const struct position *position)
{
    return survey_run(raft_path, &(struct survey){.position = position}, snapshot_rewrite);
}

struct log_remains log_abandon_look(const char *raft_path, const struct position *position,
                                    bool loads)
{
    struct survey survey = {.position = position, .loads = loads};
    (void)survey_run(raft_path, &survey, abandon_survey);
    return survey.remains;
}

bool log_members_store(const char *raft_path, struct text members)
{
    const int fd = open(raft_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool done =
        fd >= 0 && segment_store(fd, MEMBERS_FILE, (const uint8_t *)members.data, members.size);
    return fd >= 0 && close(fd) == 0 && done;
}

bool log_is_marked_torn(int dir_fd)
{
    return faccessat(dir_fd, "raft/" SEGMENT_TORN_MARKER, F_OK, 0) == 0 || errno != ENOENT;
}

bool log_mark_torn(const char *raft_path)
{
    const int fd = open(raft_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool done = fd >= 0 && segment_torn_mark(fd);
    return fd >= 0 && close(fd) == 0 && done;
}

bool log_abandon(const char *raft_path, const struct position *position, bool loads)
{
    return survey_run(raft_path, &(struct survey){.position = position, .loads = loads},
                      segments_abandon);
}

bool log_rewind(const char *raft_path, const struct position *position, struct text members)
{
    struct survey survey = {.position = position, .peer_members = members};
    return survey_run(raft_path, &survey, members_rewind) &&
           survey_run(raft_path, &survey, snapshots_abandon);
}
