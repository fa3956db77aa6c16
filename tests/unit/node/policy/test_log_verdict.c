/* The table in docs/internals/recovery.md must give the same verdict for every set of facts. */
#include "node/policy/log_verdict.h"

#include "base/check.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { COLUMNS = 5, VALUES_MAX = 5, ROWS_MAX = 32, WORD_BYTES = 16, LINE_BYTES = 512 };

static const char *const WORDS[COLUMNS][VALUES_MAX + 1] = {
    {"intact", "short", "damaged", "untrusted", "contradict"},
    {"no", "yes"},
    {"none", "entries", "vote"},
    {"none", "entries", "term"},
    {"no", "yes"}};
static const char *const VERDICTS[] = {"vote", "restrict", "resume", "copy", "rejoin", "fetch"};

static char rows[ROWS_MAX][COLUMNS + 1][WORD_BYTES];

static size_t rows_read(void)
{
    FILE *page = fopen(PAYLEDGER_SOURCE_DIR "/docs/internals/recovery.md", "re");
    assert_non_null(page);
    size_t count = 0;
    bool is_inside = false;
    for (char line[LINE_BYTES]; fgets(line, sizeof(line), page) != NULL && count < ROWS_MAX;) {
        char(*row)[WORD_BYTES] = rows[count];
        count += is_inside && sscanf(line, "| %15s | %15s | %15s | %15s | %15s | %15s |", row[0],
                                     row[1], row[2], row[3], row[4], row[5]) == COLUMNS + 1;
        is_inside = strstr(line, "| files | copy |") != NULL || (is_inside && line[0] == '|');
    }
    (void)fclose(page);
    return count;
}

static const char *documented(size_t count, const size_t values[COLUMNS])
{
    for (size_t row = 0; row < count; row++) {
        bool matches = true;
        for (size_t i = 0; i < COLUMNS; i++) {
            matches = matches && (strcmp(rows[row][i], "any") == 0 ||
                                  strcmp(rows[row][i], WORDS[i][values[i]]) == 0);
        }
        if (matches) {
            return rows[row][COLUMNS];
        }
    }
    return "no row";
}

static void the_manual_has_the_same_table(void **state)
{
    (void)state;
    const size_t count = rows_read();
    for (size_t n = 0; n < (size_t)5 * 2 * 3 * 3 * 2; n++) {
        const size_t values[COLUMNS] = {n % 5, n / 5 % 2, n / 10 % 3, n / 30 % 3, n / 90};
        const struct log_facts facts = {.files = (enum log_files)values[0],
                                        .is_copy = values[1] != 0,
                                        .doubt = (enum log_doubt)values[2],
                                        .memory = (enum log_memory)values[3],
                                        .is_unclean = values[4] != 0};
        assert_string_equal(VERDICTS[log_verdict(&facts)], documented(count, values));
    }
}

static void a_needed_node_resumes_if_no_entry_can_be_lost_or_on_command(void **state)
{
    (void)state;
    struct resume_facts facts = {.is_needed = true, .has_absent = true};
    assert_false(log_may_resume(&facts));
    facts.can_refill = true;
    assert_true(log_may_resume(&facts));
    facts.is_replaced = true;
    assert_false(log_may_resume(&facts));
    facts.is_commanded = true;
    assert_true(log_may_resume(&facts));
    facts.is_needed = false;
    assert_false(log_may_resume(&facts));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_has_the_same_table),
        cmocka_unit_test(a_needed_node_resumes_if_no_entry_can_be_lost_or_on_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
