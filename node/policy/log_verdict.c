#include "node/policy/log_verdict.h"

#include "base/check.h"
#include "base/mutant.h"

enum { ANY = -1, NO = false, YES = true };

/* The first row that matches decides. A test compares the manual's table with this one. */
static const struct log_case {
    int files, is_copy, doubt, memory, is_unclean;
    enum log_verdict verdict;
} CASES[] = {
    /* clang-format off */
    /* files           copy doubt          memory          unclean */
    {FILES_CONTRADICT, ANY, ANY,           ANY,            ANY, VERDICT_FETCH},
    {ANY,              YES, ANY,           ANY,            ANY, VERDICT_COPY},
    {FILES_UNTRUSTED,  NO,  ANY,           ANY,            ANY, VERDICT_REJOIN},
    {ANY,              NO,  DOUBT_VOTE,    ANY,            ANY, VERDICT_REJOIN},
    {ANY,              NO,  ANY,           MEMORY_TERM,    ANY, VERDICT_REJOIN},
    {FILES_DAMAGED,    NO,  ANY,           ANY,            ANY, VERDICT_RESUME},
    {ANY,              NO,  DOUBT_ENTRIES, ANY,            ANY, VERDICT_RESUME},
    {FILES_SHORT,      NO,  DOUBT_NONE,    ANY,            YES, VERDICT_RESUME},
    {FILES_SHORT,      NO,  DOUBT_NONE,    ANY,            NO,  VERDICT_REJOIN},
    {FILES_INTACT,     NO,  DOUBT_NONE,    MEMORY_ENTRIES, YES, VERDICT_RESUME},
    {FILES_INTACT,     NO,  DOUBT_NONE,    MEMORY_ENTRIES, NO,  VERDICT_REJOIN},
    {FILES_INTACT,     NO,  DOUBT_NONE,    MEMORY_NONE,    YES, VERDICT_RESTRICT},
    {FILES_INTACT,     NO,  DOUBT_NONE,    MEMORY_NONE,    NO,  VERDICT_VOTE},
    /* clang-format on */
};

static bool fits(int wanted, int found)
{
    return wanted == ANY || wanted == found;
}

static bool matches(const struct log_case *row, const struct log_facts *facts)
{
    return fits(row->files, (int)facts->files) && fits(row->is_copy, facts->is_copy) &&
           fits(row->doubt, (int)facts->doubt) && fits(row->memory, (int)facts->memory) &&
           fits(row->is_unclean, facts->is_unclean);
}

enum log_verdict log_verdict(const struct log_facts *facts)
{
    const struct log_case *row = CASES;
    while (!matches(row, facts)) {
        row++;
        assert(row < CASES + ARRAY_COUNT(CASES));
    }
    return row->verdict == VERDICT_COPY && MUTANT("copy-is-faulty") ? VERDICT_REJOIN : row->verdict;
}

/* Beside a replaced disk, lost writes are a second fault, and no remaining log need have them. */
bool log_may_resume(const struct resume_facts *facts)
{
    return facts->is_needed && (!facts->has_absent || facts->leader_runs || facts->is_commanded ||
                                (facts->can_refill && !facts->is_replaced));
}
