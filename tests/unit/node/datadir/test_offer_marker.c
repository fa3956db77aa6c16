/* Which payloads of the marker file `offered` are accepted. */
#include "node/datadir/offer_marker.h"

#include "tests/support/check.h"

#include <fcntl.h>
#include <unistd.h>

/* Term 3, index 10, and node 4 at "a:1". */
static const uint8_t PAYLOAD[] = {[0] = 3, [8] = 10, [16] = 4, [20] = 3, 'a', ':', '1'};

/* Takes a marker with the first `size` bytes of PAYLOAD, which must remove it. */
static enum status taken(size_t size, struct offer_marker *offer)
{
    char *dir = test_dir_make();
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    check_ok(note_write(dir_fd, &note_offered, PAYLOAD, size));
    const enum status status = offer_marker_take(dir_fd, offer);
    check_status(offer_marker_take(dir_fd, &(struct offer_marker){0}), STATUS_NOT_FOUND);
    (void)close(dir_fd);
    test_dir_remove(dir);
    return status;
}

static void addresses_follow_the_position_of_earlier_releases(void **state)
{
    (void)state;
    struct offer_marker offer = {0};
    check_ok(taken(16, &offer));
    assert_true(offer.end.term == 3 && offer.end.index == 10 && offer.unlisted_count == 0);
    check_ok(taken(sizeof(PAYLOAD), &offer));
    assert_true(offer.unlisted_count == 1 && offer.unlisted[0].id == 4);
    assert_true(offer.unlisted[0].port == 1 && offer.unlisted[0].host[0] == 'a');
}

static void a_cut_payload_is_corrupt(void **state)
{
    (void)state;
    for (size_t size = 1; size < sizeof(PAYLOAD); size++) {
        check_status(taken(size, &(struct offer_marker){0}),
                     size == 16 ? STATUS_OK : STATUS_CORRUPT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_follow_the_position_of_earlier_releases),
        cmocka_unit_test(a_cut_payload_is_corrupt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
