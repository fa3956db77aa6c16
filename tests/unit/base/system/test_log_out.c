/* base/system/log_out.h: nobody waits for who reads standard error, and what is lost is said. */
#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/log_out.h"
#include "base/system/metrics.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MANY = 50000, TEXT_BYTES_MAX = 4 * 1024 * 1024, LONG_MS = 60000 };

static struct metrics metrics;
static char text[TEXT_BYTES_MAX];

/* A process whose standard error is a pipe; by a second one it says that it is so far. */
struct child {
    pid_t pid;
    int words; /* what it logs */
    int words_end;
    int mark;
};

static void child_mark(int mark, char what)
{
    if (write(mark, &what, 1) != 1) {
        _exit(99);
    }
}

static struct child child_start(void (*body)(int mark))
{
    int words[2];
    int marks[2];
    assert_int_equal(pipe(words), 0);
    assert_int_equal(pipe(marks), 0);
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void)alarm(60); /* who hangs is a failure, not a hanging test */
        (void)dup2(words[1], STDERR_FILENO);
        (void)close(words[0]);
        (void)close(words[1]);
        if (log_start(&metrics) != STATUS_OK) {
            _exit(98);
        }
        body(marks[1]);
        log_flush(LONG_MS);
        _exit(0);
    }
    assert_int_equal(close(marks[1]), 0);
    return (struct child){.pid = pid, .words = words[0], .words_end = words[1], .mark = marks[0]};
}

static void child_wait_mark(const struct child *child, char wanted)
{
    char what = 0;
    assert_int_equal(read(child->mark, &what, 1), 1);
    assert_int_equal(what, wanted);
}

/* Reads all that it logs, until it ends; its wait status. */
static int child_end(struct child *child, bool read_words)
{
    size_t size = 0;
    int result = 0;
    assert_int_equal(close(child->words_end), 0);
    if (!read_words) {
        assert_int_equal(waitpid(child->pid, &result, 0), child->pid);
    }
    for (ssize_t count = 1; count > 0;) {
        count = read(child->words, text + size, TEXT_BYTES_MAX - 1 - size);
        size += count > 0 ? (size_t)count : 0;
    }
    text[size] = '\0';
    if (read_words) {
        assert_int_equal(waitpid(child->pid, &result, 0), child->pid);
    }
    assert_int_equal(close(child->words), 0);
    assert_int_equal(close(child->mark), 0);
    return result;
}

static void few_lines(int mark)
{
    (void)mark;
    for (int i = 0; i < 1000; i++) {
        log_info("part", "line=%d", i);
    }
}

static void test_lines_come_in_their_order(void **state)
{
    (void)state;
    struct child child = child_start(few_lines);
    assert_int_equal(child_end(&child, true), 0);
    char *line = text;
    for (int i = 0; i < 1000; i++) {
        char wanted[64];
        (void)snprintf(wanted, sizeof wanted, " info  part: line=%d\n", i);
        assert_memory_equal(line + 24, wanted, strlen(wanted));
        line += 24 + strlen(wanted);
    }
    assert_int_equal(*line, '\0');
}

static void many_lines(int mark)
{
    for (int i = 0; i < MANY; i++) {
        log_info("part", "line=%d", i);
    }
    log_error("part", "important");
    child_mark(mark, 'a');
    log_flush(LONG_MS);
    log_info("part", "lost=%llu",
             (unsigned long long)metric_get(&metrics, METRIC_LOG_LINES_DROPPED));
}

/* Whole lines, and the count of those that are not there. */
static void test_who_does_not_read_holds_nobody_up(void **state)
{
    (void)state;
    struct child child = child_start(many_lines);
    child_wait_mark(&child, 'a'); /* it went on, though nobody has read a byte */
    assert_int_equal(child_end(&child, true), 0);
    unsigned long long lost = 0;
    unsigned long long counted = 0;
    int lines = 0;
    int before = -1;
    char *rest = NULL;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        int number = -1;
        unsigned long long more = 0;
        assert_true(strlen(line) > 30);
        if (sscanf(line + 24, " info  part: line=%d", &number) == 1) {
            assert_true(number > before); /* gaps, where the pipe still took some */
            before = number;
            lines++;
        } else if (sscanf(line + 24, " warn  log: %llu lines were lost", &more) == 1) {
            lost += more;
        } else if (sscanf(line + 24, " info  part: lost=%llu", &counted) != 1) {
            assert_string_equal(line + 24, " error part: important");
        }
    }
    assert_true(lines > 1000 && lines < MANY);
    assert_int_equal(lost, MANY - lines);
    assert_int_equal(counted, lost);
}

static void fill_and_stop(int mark)
{
    for (int i = 0; i < MANY; i++) {
        log_info("part", "line=%d", i);
    }
    child_mark(mark, 'a');
    fail_stop(EXIT_DISK, "ledger", "the last words");
}

static void test_a_process_ends_though_nobody_reads(void **state)
{
    (void)state;
    struct child child = child_start(fill_and_stop);
    const int result = child_end(&child, false);
    assert_true(WIFEXITED(result));
    assert_int_equal(WEXITSTATUS(result), EXIT_DISK);
}

static void fill_and_speak(int mark)
{
    static const char words[] = "the last words\n";
    for (int i = 0; i < MANY; i++) {
        log_info("part", "line=%d", i);
    }
    log_out_last(words, sizeof words - 1);
    child_mark(mark, 'a');
}

static void test_last_words_overtake_what_waits(void **state)
{
    (void)state;
    struct child child = child_start(fill_and_speak);
    child_wait_mark(&child, 'a');
    assert_int_equal(child_end(&child, true), 0);
    const char *words = strstr(text, "\nthe last words\n");
    assert_non_null(words);
    /* Behind what the pipe had taken, before what still waited in the process. */
    assert_true((size_t)(words - text) < strlen(text) / 2);
}

static void fill_and_abort(int mark)
{
    for (int i = 0; i < MANY; i++) {
        log_info("part", "line=%d", i);
    }
    assert(mark < 0);
}

static void test_a_failed_assertion_ends_it_though_nobody_reads(void **state)
{
    (void)state;
    struct child child = child_start(fill_and_abort);
    const int result = child_end(&child, false);
    assert_true(WIFSIGNALED(result));
    assert_int_equal(WTERMSIG(result), SIGABRT);
}

static void test_others_with_the_same_pipe_keep_its_flags(void **state)
{
    (void)state;
    struct child child = child_start(few_lines);
    assert_int_equal(fcntl(child.words_end, F_GETFL) & O_NONBLOCK, 0);
    assert_int_equal(child_end(&child, true), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_come_in_their_order),
        cmocka_unit_test(test_who_does_not_read_holds_nobody_up),
        cmocka_unit_test(test_a_process_ends_though_nobody_reads),
        cmocka_unit_test(test_last_words_overtake_what_waits),
        cmocka_unit_test(test_a_failed_assertion_ends_it_though_nobody_reads),
        cmocka_unit_test(test_others_with_the_same_pipe_keep_its_flags),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
